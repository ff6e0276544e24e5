extension JSONValue {
  /// Decodes an instance of `type` from this value.
  ///
  /// A type that `custom` does not name uses its own `Decodable` representation: a `Date` is a number, and `Data` is an
  /// array of bytes.
  ///
  /// - Throws: A standard `DecodingError`, with its coding path.
  package func decode<Value: Decodable>(
    _ type: Value.Type, custom: [CustomDecoding] = []
  ) throws -> Value {
    try ValueDecoder(value: self, parentPath: [], key: nil, custom: custom).unbox(type)
  }
}

extension JSONValue: Decodable {
  /// Captures the JSON at the decoder's position, whatever its type. Throws unless the decoder is a `ValueDecoder`,
  /// because other decoders do not expose the source bytes.
  @usableFromInline package init(from decoder: any Decoder) throws {
    guard let decoder = decoder as? ValueDecoder else {
      throw DecodingError.dataCorrupted(
        .init(codingPath: decoder.codingPath, debugDescription: "a JSONValue can be decoded only by JSONValue.decode"))
    }
    self = decoder.value
  }
}

/// The `Decoder` implementation for a `JSONValue`.
struct ValueDecoder: Decoder {
  let value: JSONValue
  let parentPath: [any CodingKey]
  let key: (any CodingKey)?
  let custom: [CustomDecoding]
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  /// The coding path, built on demand for errors and containers. Decoding a scalar does not need it.
  var codingPath: [any CodingKey] { key.map { parentPath + [$0] } ?? parentPath }

  func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
    KeyedDecodingContainer(try KeyedValueDecodingContainer<Key>(self))
  }

  func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
    guard let elements = value.elements else { throw mismatch([Any].self, "an array") }
    return UnkeyedValueDecodingContainer(elements: elements, decoder: self)
  }

  func singleValueContainer() throws -> any SingleValueDecodingContainer { self }

  func unbox<Value: Decodable>(_ type: Value.Type) throws -> Value {
    // This is a fast path for `JSONValue`. `Value(from:)` would give the same result, but through four more generic
    // calls.
    if type == JSONValue.self, let value = value as? Value { return value }
    for custom in custom where custom.type == type { if let value = try custom.decode(self) as? Value { return value } }
    return try Value(from: self)
  }

  func mismatch(_ type: Any.Type, _ wanted: String) -> DecodingError {
    let context = DecodingError.Context(
      codingPath: codingPath, debugDescription: "expected \(wanted), found \(value.kind.rawValue)")
    return value.isNull ? .valueNotFound(type, context) : .typeMismatch(type, context)
  }
}

extension ValueDecoder: SingleValueDecodingContainer {
  func decodeNil() -> Bool { value.isNull }

  func decode(_ type: Bool.Type) throws -> Bool {
    guard let bool = value.bool else { throw mismatch(type, "a boolean") }
    return bool
  }

  func decode(_ type: String.Type) throws -> String {
    guard let string = value.string else { throw mismatch(type, "a string") }
    return string
  }

  func decode(_ type: Double.Type) throws -> Double {
    guard value.kind == .number else { throw mismatch(type, "a number") }
    guard let double = value.double else { throw outOfRange(type) }
    return double
  }

  func decode(_ type: Float.Type) throws -> Float {
    guard value.kind == .number else { throw mismatch(type, "a number") }
    // Parse the text directly, because rounding to `Double` first can miss the nearest `Float`.
    guard let float = Float(value.text), float.isFinite else { throw outOfRange(type) }
    return float
  }

  func decode(_ type: Int.Type) throws -> Int { try integer(type) }
  func decode(_ type: Int8.Type) throws -> Int8 { try integer(type) }
  func decode(_ type: Int16.Type) throws -> Int16 { try integer(type) }
  func decode(_ type: Int32.Type) throws -> Int32 { try integer(type) }
  func decode(_ type: Int64.Type) throws -> Int64 { try integer(type) }
  func decode(_ type: Int128.Type) throws -> Int128 { try integer(type) }
  func decode(_ type: UInt.Type) throws -> UInt { try integer(type) }
  func decode(_ type: UInt8.Type) throws -> UInt8 { try integer(type) }
  func decode(_ type: UInt16.Type) throws -> UInt16 { try integer(type) }
  func decode(_ type: UInt32.Type) throws -> UInt32 { try integer(type) }
  func decode(_ type: UInt64.Type) throws -> UInt64 { try integer(type) }
  func decode(_ type: UInt128.Type) throws -> UInt128 { try integer(type) }
  func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try unbox(type) }

  private func integer<Integer: FixedWidthInteger>(_ type: Integer.Type) throws -> Integer {
    guard value.kind == .number else { throw mismatch(type, "a number") }
    guard let integer = value.integer(as: type) else { throw outOfRange(type) }
    return integer
  }

  private func outOfRange(_ type: Any.Type) -> DecodingError {
    .dataCorrupted(.init(codingPath: codingPath, debugDescription: "\(value.text.prefix(40)) does not fit in \(type)"))
  }
}
