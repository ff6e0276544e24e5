internal import Digests
internal import JSON

/// A type of Foundation to which `JSONEncoder` gives another form than the type's own `Codable` conformance does.
///
/// | type | `JSONEncoder`'s form | own form |
/// | --- | --- | --- |
/// | `URL` | the absolute URL as a string | `{"relative":…,"base":…}` |
/// | `Decimal` | a number | `{"mantissa":[…],"exponent":…}` and more |
/// | `Data` | a Base64 string | an array of bytes |
///
/// The library does not import Foundation, which would add tens of megabytes to a static program. It finds the types by
/// their names instead, and finds none in a program without Foundation.
enum FoundationType: String, CaseIterable {
  case url = "URL"
  case decimal = "Decimal"
  case data = "Data"

  /// The types that this program has.
  private static let linked: [(kind: FoundationType, type: Any.Type)] = allCases.flatMap { kind in
    ["Foundation", "FoundationEssentials"].compactMap { module in
      // The mangled name of a struct, in which each identifier follows its length.
      _typeByName("\(module.count)\(module)\(kind.rawValue.count)\(kind.rawValue)V").map { (kind, $0) }
    }
  }

  /// Accepts both forms of each type.
  static let decodings = linked.map { kind, type in CustomDecoding(type) { try kind.decode(type, from: $0) } }
  /// Writes `JSONEncoder`'s form of each type.
  static let encodings = encodings(of: allCases)
  /// Leaves `Data` an array of bytes, which released programs send and their servers may expect.
  static let requestEncodings = encodings(of: [.url, .decimal])

  private static func encodings(of kinds: [FoundationType]) -> [CustomEncoding] {
    linked.filter { kinds.contains($0.kind) }.map { kind, type in CustomEncoding(type) { try kind.encode($0, to: $1) } }
  }

  init?(_ type: Any.Type) {
    guard let match = Self.linked.first(where: { $0.type == type }) else { return nil }
    self = match.kind
  }

  /// The JSON Schema of `JSONEncoder`'s form.
  var schema: JSONValue {
    .object { schema in
      schema.member("type", self == .decimal ? "number" : "string")
      if self == .url { schema.member("format", "uri") }
      if self == .data { schema.member("contentEncoding", "base64") }
    }
  }

  /// A valid value in `JSONEncoder`'s form.
  var example: JSONValue {
    switch self {
    case .url: .string("http://example.com/")
    case .decimal: .int(0)
    case .data: .string("")
    }
  }

  private func decode(_ type: Any.Type, from decoder: any Decoder) throws -> any Decodable {
    guard let type = type as? any Decodable.Type else { preconditionFailure("only a Decodable type is decoded") }
    let json = try JSONValue(from: decoder)
    if json.kind == (self == .data ? .array : .object) { return try type.init(from: decoder) }
    let container = try decoder.singleValueContainer()
    let value: (any Decodable)?
    let problem: String
    switch self {
    case .url:
      let text = try container.decode(String.self)
      value = try? JSONValue.object { $0.member("relative", text) }.decode(type)
      problem = "expected a URL, found a string that is not one"
    case .decimal:
      // Any other kind than a number gets the decoder's usual error.
      if json.kind != .number { _ = try container.decode(Double.self) }
      value = try DecimalParts(json).map { try JSONValue.encoding($0).decode(type) }
      problem = "\(json.text.prefix(40)) does not fit in Decimal"
    case .data:
      // The type's own form would take a `JSONValue` for each byte.
      let bytes = Base64.decode(try container.decode(String.self))
      value = bytes.flatMap { (type as? any RangeReplaceableCollection<UInt8>.Type)?.init($0) as? any Decodable }
      problem = "expected Base64 with padding, found another string"
    }
    guard let value else { throw DecodingError.dataCorruptedError(in: container, debugDescription: problem) }
    return value
  }

  private func encode(_ value: any Encodable, to encoder: any Encoder) throws {
    let json: JSONValue? =
      switch self {
      case .url: .string(Self.absoluteURL(try JSONValue.encoding(value)))
      // The description has all digits, and is a JSON number unless it is `NaN`.
      case .decimal: try? JSONValue.parse(String(describing: value))
      case .data: (value as? any Sequence<UInt8>).map { .string(Base64.encode(Array($0))) }
      }
    guard let json else {
      throw EncodingError.invalidValue(
        value, .init(codingPath: encoder.codingPath, debugDescription: "JSON cannot represent \(value)"))
    }
    try json.encode(to: encoder)
  }

  /// Returns `URL.absoluteString` for a URL in its own form.
  private static func absoluteURL(_ url: JSONValue) -> String {
    let relative = url["relative"]?.string ?? ""
    guard let base = url["base"] else { return relative }
    return URIReference(relative).resolved(against: URIReference(absoluteURL(base))).text
  }
}
