/// An error in decoding memberlist's wire format, with the byte offset at which it occurred.
package struct WireError: Error, Hashable, Sendable, CustomStringConvertible {
  package enum Code: Hashable, Sendable {
    /// The input ends before the message does. `StreamDecoder` treats this as a signal to wait for more bytes, as long
    /// as they could complete the message.
    case truncated
    case empty
    /// A member state in a push/pull has no name.
    case nameless
    case unknownType(UInt8)
    /// A known message type where it is not allowed, such as an alive message on a stream or a checksum inside a
    /// compound message.
    case misplacedType(UInt8)
    case notAMap
    /// A msgpack value has the wrong type for its field. The `UInt8` is the msgpack value's first byte, which gives its
    /// type.
    case wrongKind(UInt8)
    case outOfRange
    /// A string is not valid UTF-8.
    case badText
    case badLength
    case badChecksum
    case unknownCompression
    case badCompression
    /// A compressed message decompresses to zero bytes.
    case emptyExpansion
    case tooLarge
    case tooDeep
    /// A part of a compound message has a length of zero.
    case emptyPart
    case badLabel
    case badPadding
    case unknownEncryptionVersion(UInt8)
  }

  package let code: Code
  /// The byte offset of the error. Inside an encrypted or compressed message, it counts from the start of the decrypted
  /// or decompressed bytes, not from the start of the data received.
  package let offset: Int

  package init(_ code: Code, at offset: Int) {
    self.code = code
    self.offset = offset
  }

  package var description: String { "\(reason), at byte \(offset)" }

  private var reason: String {
    switch code {
    case .truncated: "the message ends too early"
    case .empty: "the message is empty"
    case .nameless: "a member has no name"
    case .unknownType(let type): "unknown message type \(type)"
    case .misplacedType(let type): "a message of type \(type) is not allowed here"
    case .notAMap: "a message's body must be a msgpack map or array"
    case .wrongKind(let byte): "unexpected msgpack type 0x" + String(byte, radix: 16)
    case .outOfRange: "a number is too large for its field"
    case .badText: "a string is not valid UTF-8"
    case .badLength: "a field has an invalid length"
    case .badChecksum: "the checksum does not match"
    case .unknownCompression: "the compression is not LZW"
    case .badCompression: "the compressed bytes are corrupt"
    case .emptyExpansion: "the compressed bytes expand to nothing"
    case .tooLarge: "a size limit is exceeded"
    case .tooDeep: "the message is nested too deeply"
    case .emptyPart: "a part of a compound is empty"
    case .badLabel: "the label's header is malformed"
    case .badPadding: "the padding after decryption is malformed"
    case .unknownEncryptionVersion(let version): "encryption version \(version) is not known"
    }
  }
}
