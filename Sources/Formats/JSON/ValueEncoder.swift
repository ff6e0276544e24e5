extension JSONValue {
  /// Encodes `value` as JSON.
  ///
  /// A type that `custom` does not name uses its own `Encodable` representation: a `Date` is a number, and `Data` is an
  /// array of bytes.
  ///
  /// - Throws: `EncodingError` for infinity and NaN, which JSON cannot represent, or any error from the type's own
  ///   `encode(to:)`.
  package static func encoding<Value: Encodable>(
    _ value: Value, custom: [CustomEncoding] = []
  ) throws -> JSONValue {
    if let value = value as? JSONValue { return value }
    let encoder = ValueEncoder(node: EncodedNode(), codingPath: [], custom: custom)
    try encoder.encode(value)
    var writer = JSONWriter()
    encoder.node.write(into: &writer)
    return JSONValue(trusted: writer.bytes[...])
  }
}

extension JSONValue: Encodable {
  /// Embeds this value's JSON text in the output. Throws unless the encoder is a `ValueEncoder`, because other encoders
  /// do not accept raw JSON.
  @usableFromInline package func encode(to encoder: any Encoder) throws {
    guard let encoder = encoder as? ValueEncoder else {
      throw EncodingError.invalidValue(
        self,
        .init(codingPath: encoder.codingPath, debugDescription: "a JSONValue can be encoded only by JSONValue.encoding")
      )
    }
    encoder.node.content = .value(self)
  }
}

/// A node in the tree of values being encoded. The tree is built first and serialized afterward, because `Encodable`
/// lets a type interleave writes to several nested containers.
final class EncodedNode {
  enum Content {
    /// Nothing was encoded, as when a type's `encode(to:)` is empty. The node is written as the empty object `{}`.
    case nothing
    /// JSON that is already serialized.
    case value(JSONValue)
    case string(String)
    case bool(Bool)
    case signed(Int64)
    case unsigned(UInt64)
    case double(Double)
    case float(Float)
    case null
    case array([EncodedNode])
    case object([(key: String, node: EncodedNode)])
  }

  var content: Content

  init(_ content: Content = .nothing) { self.content = content }

  func write(into writer: inout JSONWriter) {
    switch content {
    case .nothing: writer.object { _ in }
    case .value(let value): writer.value(value)
    case .string(let string): writer.string(string)
    case .bool(let bool): writer.bool(bool)
    case .signed(let integer): writer.int(integer)
    case .unsigned(let integer): writer.int(integer)
    case .double(let double): writer.double(double)
    case .float(let float): writer.float(float)
    case .null: writer.null()
    case .array(let nodes): writer.array { for node in nodes { node.write(into: &$0) } }
    case .object(let members):
      writer.object {
        for member in members {
          $0.key(member.key)
          member.node.write(into: &$0)
        }
      }
    }
  }
}

/// The `Encoder` implementation, which stores one value in an `EncodedNode`. It is three words in size, so it fits
/// inline in an existential without a heap allocation.
struct ValueEncoder: Encoder {
  let node: EncodedNode
  let codingPath: [any CodingKey]
  let custom: [CustomEncoding]
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    // Keep an existing object. A subclass that passes its encoder to `super.encode(to:)` requests the container a
    // second time, and a new object would lose the members encoded so far.
    if case .object = node.content {} else { node.content = .object([]) }
    return KeyedEncodingContainer(KeyedValueEncodingContainer<Key>(encoder: self))
  }

  func unkeyedContainer() -> any UnkeyedEncodingContainer {
    if case .array = node.content {} else { node.content = .array([]) }
    return UnkeyedValueEncodingContainer(encoder: self)
  }

  func singleValueContainer() -> any SingleValueEncodingContainer { self }
}

extension ValueEncoder: SingleValueEncodingContainer {
  func encodeNil() { node.content = .null }
  func encode(_ value: Bool) { node.content = .bool(value) }
  func encode(_ value: String) { node.content = .string(value) }
  func encode(_ value: Int) { node.content = .signed(Int64(value)) }
  func encode(_ value: Int8) { node.content = .signed(Int64(value)) }
  func encode(_ value: Int16) { node.content = .signed(Int64(value)) }
  func encode(_ value: Int32) { node.content = .signed(Int64(value)) }
  func encode(_ value: Int64) { node.content = .signed(value) }
  func encode(_ value: UInt) { node.content = .unsigned(UInt64(value)) }
  func encode(_ value: UInt8) { node.content = .unsigned(UInt64(value)) }
  func encode(_ value: UInt16) { node.content = .unsigned(UInt64(value)) }
  func encode(_ value: UInt32) { node.content = .unsigned(UInt64(value)) }
  func encode(_ value: UInt64) { node.content = .unsigned(value) }
  func encode(_ value: Int128) { node.content = .value(.writing { $0.int(value) }) }
  func encode(_ value: UInt128) { node.content = .value(.writing { $0.int(value) }) }

  func encode(_ value: Double) throws { node.content = try Self.content(value, codingPath) }
  func encode(_ value: Float) throws { node.content = try Self.content(value, codingPath) }

  func encode<Value: Encodable>(_ value: Value) throws {
    for custom in custom where custom.type == Value.self { return try custom.encode(value, self) }
    try value.encode(to: self)
    if node.hasSeveralChildren, let type = Value.self as? any UnorderedCollection.Type { node.sortChildren(of: type) }
  }

  /// Returns the node content for `value`. If `value` is infinite or NaN, throws an error with the coding path `path`.
  static func content(_ value: Double, _ path: @autoclosure () -> [any CodingKey]) throws -> EncodedNode.Content {
    guard value.isFinite else { throw nonFiniteError(value, path()) }
    return .double(value)
  }

  static func content(_ value: Float, _ path: @autoclosure () -> [any CodingKey]) throws -> EncodedNode.Content {
    guard value.isFinite else { throw nonFiniteError(value, path()) }
    return .float(value)
  }

  private static func nonFiniteError(_ value: Any, _ path: [any CodingKey]) -> EncodingError {
    .invalidValue(value, .init(codingPath: path, debugDescription: "JSON cannot represent \(value)"))
  }
}
