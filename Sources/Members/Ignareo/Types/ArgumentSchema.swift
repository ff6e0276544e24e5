internal import JSON

/// Infers the JSON Schema (2020-12) of a `Decodable` type by running its initializer against a decoder that records
/// each request and returns dummy values.
///
/// A part that cannot be inferred this way, such as an enum with associated values or a type that validates its input,
/// gets a schema that allows any value. Real decoding still rejects invalid arguments.
enum ArgumentSchema {
  /// - Parameter usesJSONEncoderForms: whether each `FoundationType` is described in `JSONEncoder`'s form.
  static func of<Arguments: Decodable>(_ type: Arguments.Type, usesJSONEncoderForms: Bool = false) -> JSONValue {
    let node = SchemaNode()
    _ = try? SchemaDecoder(node: node, depth: 0, usesJSONEncoderForms: usesJSONEncoderForms).value(type)
    return .writing { node.write(into: &$0) }
  }
}

/// The inferred schema of one value: the root, a property or an array element.
final class SchemaNode {
  enum Shape {
    case anything
    /// A scalar, with its JSON Schema type name.
    case simple(String)
    /// A complete schema.
    case known(JSONValue)
    case oneOf([JSONValue])
    case list(SchemaNode)
    case object([Member])
  }

  struct Member {
    let name: String
    let node: SchemaNode
    let isRequired: Bool
  }

  var shape = Shape.anything

  /// Returns the node of the named property, adding the property if needed.
  func member(_ name: String, isRequired: Bool) -> SchemaNode {
    var members: [Member] = []
    if case .object(let existing) = shape { members = existing }
    if let existing = members.first(where: { $0.name == name }) { return existing.node }
    let node = SchemaNode()
    shape = .object(members + [Member(name: name, node: node, isRequired: isRequired)])
    return node
  }

  func write(into writer: inout JSONWriter) {
    writer.object { schema in
      switch shape {
      case .anything: break
      case .simple(let type): schema.member("type", type)
      case .known(let members): members.forEachMember { schema.member($0.string, $1) }
      case .oneOf(let values): schema.array("enum") { for value in values { $0.value(value) } }
      case .list(let element):
        schema.member("type", "array")
        schema.member("items") { element.write(into: &$0) }
      case .object(let members):
        schema.member("type", "object")
        schema.object("properties") { properties in
          for member in members { properties.member(member.name) { member.node.write(into: &$0) } }
        }
        let required = members.filter(\.isRequired).map(\.name)
        if !required.isEmpty { schema.member("required", required) }
      }
    }
  }
}

/// A decoder that returns dummy values and records the requested types in `node`.
struct SchemaDecoder: Decoder {
  /// Limits nesting, because a recursive type would otherwise be decoded forever.
  private static let maxDepth = 8

  struct DepthExceeded: Error {}

  let node: SchemaNode
  let depth: Int
  let usesJSONEncoderForms: Bool
  var codingPath: [any CodingKey] { [] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  /// Records the schema of `type` and returns a dummy value. Throws if no dummy value can be created.
  func value<Value: Decodable>(_ type: Value.Type) throws -> Value {
    guard depth < Self.maxDepth else { throw DepthExceeded() }
    if type == JSONValue.self, let value = JSONValue.null as? Value { return value }
    if type == AnyJSON.self, let value = AnyJSON(.null) as? Value { return value }
    if usesJSONEncoderForms, let kind = FoundationType(type) {
      node.shape = .known(kind.schema)
      return try kind.example.decode(type, custom: FoundationType.decodings)
    }
    if let cases = type as? any CaseIterable.Type, let value = Self.first(of: cases, node) as? Value { return value }
    return try Value(from: self)
  }

  /// Records the raw values of an enum as the allowed values, and returns the first case. Returns nil if the cases have
  /// no encodable raw values.
  private static func first(of type: any CaseIterable.Type, _ node: SchemaNode) -> Any? {
    func open<Cases: CaseIterable>(_ type: Cases.Type) -> Any? {
      let cases = Array(type.allCases)
      let values = cases.compactMap { ($0 as? any RawRepresentable).flatMap { encoded($0) } }
      guard !cases.isEmpty, values.count == cases.count else { return nil }
      node.shape = .oneOf(values)
      return cases[0]
    }
    func encoded(_ value: any RawRepresentable) -> JSONValue? {
      (value.rawValue as? any Encodable).flatMap { try? JSONValue.encoding($0) }
    }
    return open(type)
  }

  func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
    if case .anything = node.shape { node.shape = .object([]) }
    return KeyedDecodingContainer(SchemaMembers<Key>(decoder: self))
  }

  func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
    let element = SchemaNode()
    node.shape = .list(element)
    return SchemaElements(decoder: child(element))
  }

  func singleValueContainer() throws -> any SingleValueDecodingContainer { self }

  func child(_ node: SchemaNode) -> SchemaDecoder {
    SchemaDecoder(node: node, depth: depth + 1, usesJSONEncoderForms: usesJSONEncoderForms)
  }
}
