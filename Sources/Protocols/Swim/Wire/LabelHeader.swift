/// memberlist's label header: the type byte 0xF4, a length byte, and the label. The label identifies the cluster that
/// traffic belongs to. The header is not encrypted. It starts every datagram, and the connecting side of a TCP stream
/// sends it once, at the start. A cluster without a label sends no header.
package enum LabelHeader {
  package static func byteCount(of label: [UInt8]) -> Int { label.isEmpty ? 0 : 2 + label.count }

  /// Returns the header for a label of 1 to 255 bytes, or no bytes for an empty label.
  package static func encode(_ label: [UInt8]) -> [UInt8] {
    precondition(label.count <= 255, "a label of \(label.count) bytes; its length is sent in one byte")
    return label.isEmpty ? [] : [MessageType.label.rawValue, UInt8(label.count)] + label
  }

  /// Splits `bytes` into the label and the remaining bytes. The label is empty if there is no header. The caller must
  /// drop the packet if this label differs from the one configured for its cluster.
  package static func split(
    _ bytes: ArraySlice<UInt8>
  ) throws(WireError) -> (label: ArraySlice<UInt8>, rest: ArraySlice<UInt8>) {
    guard bytes.first == MessageType.label.rawValue else { return (bytes.prefix(0), bytes) }
    guard bytes.count >= 2 else { throw WireError(.truncated, at: bytes.count) }
    let count = Int(bytes[bytes.startIndex + 1])
    guard count > 0 else { throw WireError(.badLabel, at: 1) }
    guard bytes.count >= 2 + count else { throw WireError(.truncated, at: bytes.count) }
    return (bytes.dropFirst(2).prefix(count), bytes.dropFirst(2 + count))
  }
}
