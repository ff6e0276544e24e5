/// The keyed decoding container of `ValueDecoder`. It collects the members of a JSON object once, on creation.
struct KeyedValueDecodingContainer<Key: CodingKey>: KeyedDecodingContainerProtocol {
  /// The maximum number of members that are searched linearly. Up to this count, a linear search is cheaper than
  /// building `index`, which creates and hashes a `String` per name.
  private static var maxLinearSearchCount: Int { 16 }

  private let members: [(key: JSONKey, value: JSONValue)]
  /// The members by name. Empty unless there are more than `maxLinearSearchCount` members.
  private var index: [String: JSONValue] = [:]
  private let custom: [CustomDecoding]
  let codingPath: [any CodingKey]

  init(_ decoder: ValueDecoder) throws {
    guard let members = decoder.value.members else { throw decoder.mismatch([String: Any].self, "an object") }
    self.members = members
    custom = decoder.custom
    codingPath = decoder.codingPath
    if members.count > Self.maxLinearSearchCount {
      for member in members { index[member.key.string] = member.value }
    }
  }

  var allKeys: [Key] {
    let names = index.isEmpty ? Array(Set(members.map(\.key.string))) : Array(index.keys)
    return names.compactMap { Key(stringValue: $0) }
  }

  func contains(_ key: Key) -> Bool { find(key.stringValue) != nil }

  func decodeNil(forKey key: Key) throws -> Bool { try child(key).decodeNil() }
  func decode(_ type: Bool.Type, forKey key: Key) throws -> Bool { try child(key).decode(type) }
  func decode(_ type: String.Type, forKey key: Key) throws -> String { try child(key).decode(type) }
  func decode(_ type: Double.Type, forKey key: Key) throws -> Double { try child(key).decode(type) }
  func decode(_ type: Float.Type, forKey key: Key) throws -> Float { try child(key).decode(type) }
  func decode(_ type: Int.Type, forKey key: Key) throws -> Int { try child(key).decode(type) }
  func decode(_ type: Int8.Type, forKey key: Key) throws -> Int8 { try child(key).decode(type) }
  func decode(_ type: Int16.Type, forKey key: Key) throws -> Int16 { try child(key).decode(type) }
  func decode(_ type: Int32.Type, forKey key: Key) throws -> Int32 { try child(key).decode(type) }
  func decode(_ type: Int64.Type, forKey key: Key) throws -> Int64 { try child(key).decode(type) }
  func decode(_ type: Int128.Type, forKey key: Key) throws -> Int128 { try child(key).decode(type) }
  func decode(_ type: UInt.Type, forKey key: Key) throws -> UInt { try child(key).decode(type) }
  func decode(_ type: UInt8.Type, forKey key: Key) throws -> UInt8 { try child(key).decode(type) }
  func decode(_ type: UInt16.Type, forKey key: Key) throws -> UInt16 { try child(key).decode(type) }
  func decode(_ type: UInt32.Type, forKey key: Key) throws -> UInt32 { try child(key).decode(type) }
  func decode(_ type: UInt64.Type, forKey key: Key) throws -> UInt64 { try child(key).decode(type) }
  func decode(_ type: UInt128.Type, forKey key: Key) throws -> UInt128 { try child(key).decode(type) }
  func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value { try child(key).unbox(type) }

  func nestedContainer<Nested: CodingKey>(
    keyedBy type: Nested.Type, forKey key: Key
  ) throws -> KeyedDecodingContainer<Nested> {
    try child(key).container(keyedBy: type)
  }

  func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
    try child(key).unkeyedContainer()
  }

  /// Returns a decoder for the superclass's data, which is the member `super`. If that member is missing, the decoder
  /// reads a JSON `null`.
  func superDecoder() throws -> any Decoder {
    decoder(find("super") ?? .null, PathKey(stringValue: "super"))
  }

  func superDecoder(forKey key: Key) throws -> any Decoder { decoder(find(key.stringValue) ?? .null, key) }

  /// Returns the value of the member `name`. Among duplicate names, the last one wins.
  private func find(_ name: String) -> JSONValue? {
    guard index.isEmpty else { return index[name] }
    for position in members.indices.reversed() where members[position].key == name { return members[position].value }
    return nil
  }

  private func child(_ key: Key) throws -> ValueDecoder {
    guard let value = find(key.stringValue) else {
      throw DecodingError.keyNotFound(
        key, .init(codingPath: codingPath, debugDescription: "missing key \"\(key.stringValue)\""))
    }
    return decoder(value, key)
  }

  private func decoder(_ value: JSONValue, _ key: any CodingKey) -> ValueDecoder {
    ValueDecoder(value: value, parentPath: codingPath, key: key, custom: custom)
  }
}

/// The unkeyed decoding container of `ValueDecoder`, which reads the elements of a JSON array in order.
struct UnkeyedValueDecodingContainer: UnkeyedDecodingContainer {
  private let elements: [JSONValue]
  private let custom: [CustomDecoding]
  let codingPath: [any CodingKey]
  private(set) var currentIndex = 0

  init(elements: [JSONValue], decoder: ValueDecoder) {
    self.elements = elements
    custom = decoder.custom
    codingPath = decoder.codingPath
  }

  var count: Int? { elements.count }
  var isAtEnd: Bool { currentIndex == elements.count }

  /// Returns whether the current element is `null`, and advances only if it is.
  mutating func decodeNil() throws -> Bool {
    let isNull = try element(Never.self).decodeNil()
    if isNull { currentIndex += 1 }
    return isNull
  }

  mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
    let value = try element(type).unbox(type)
    currentIndex += 1
    return value
  }

  mutating func nestedContainer<Nested: CodingKey>(
    keyedBy type: Nested.Type
  ) throws -> KeyedDecodingContainer<Nested> {
    let container = try element([String: Any].self).container(keyedBy: type)
    currentIndex += 1
    return container
  }

  mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
    let container = try element([Any].self).unkeyedContainer()
    currentIndex += 1
    return container
  }

  mutating func superDecoder() throws -> any Decoder {
    let decoder = try element((any Decoder).self)
    currentIndex += 1
    return decoder
  }

  private func element(_ type: Any.Type) throws -> ValueDecoder {
    guard !isAtEnd else {
      let path = codingPath + [PathKey(intValue: currentIndex)]
      throw DecodingError.valueNotFound(type, .init(codingPath: path, debugDescription: "no more array elements"))
    }
    let key = PathKey(intValue: currentIndex)
    return ValueDecoder(value: elements[currentIndex], parentPath: codingPath, key: key, custom: custom)
  }
}

/// A coding key for path components that have no key type of their own: array indices and `super`.
struct PathKey: CodingKey {
  let stringValue: String
  let intValue: Int?

  init(stringValue: String) {
    self.stringValue = stringValue
    intValue = nil
  }
  init(intValue: Int) {
    stringValue = String(intValue)
    self.intValue = intValue
  }
}
