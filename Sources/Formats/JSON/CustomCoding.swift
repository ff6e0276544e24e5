/// Replaces the `init(from:)` of one type during `JSONValue.decode`.
package struct CustomDecoding: Sendable {
  let type: Any.Type
  let decode: @Sendable (any Decoder) throws -> any Decodable

  /// - Parameter decode: returns an instance of `type`.
  package init(_ type: Any.Type, decode: @escaping @Sendable (any Decoder) throws -> any Decodable) {
    self.type = type
    self.decode = decode
  }
}

/// Replaces the `encode(to:)` of one type during `JSONValue.encoding`.
package struct CustomEncoding: Sendable {
  let type: Any.Type
  let encode: @Sendable (any Encodable, any Encoder) throws -> Void

  /// - Parameter encode: receives an instance of `type`.
  package init(_ type: Any.Type, encode: @escaping @Sendable (any Encodable, any Encoder) throws -> Void) {
    self.type = type
    self.encode = encode
  }
}
