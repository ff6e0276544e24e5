/// The encoder for memberlist's compressed message, which wraps one whole encoded message. It consists of a type byte
/// and a msgpack map with two fields: the algorithm and the compressed bytes. The only algorithm is LZW, which has the
/// number 0.
package enum Compression {
  /// Returns the compressed message, or the original if compression does not make it shorter. Receivers accept both.
  package static func compressIfSmaller(_ message: [UInt8]) -> [UInt8] {
    let compressed = encode(message)
    return compressed.count < message.count ? compressed : message
  }

  static func encode(_ message: [UInt8]) -> [UInt8] {
    var writer = MessagePackWriter()
    writer.bytes.append(MessageType.compress.rawValue)
    writer.mapHeader(2)
    writer.key("Algo")
    writer.unsigned(0)
    writer.key("Buf")
    writer.raw(LZW.compress(message))
    return writer.bytes
  }
}
