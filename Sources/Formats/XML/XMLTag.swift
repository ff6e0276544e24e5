/// An XML start tag. Its attributes are parsed on demand.
package struct XMLTag: Equatable, Sendable {
  /// The qualified name, including any namespace prefix.
  package let name: ArraySlice<UInt8>
  private let localName: ArraySlice<UInt8>
  private let attributes: ArraySlice<UInt8>

  /// Creates a tag from `inside`, the bytes between the angle brackets.
  init(_ inside: ArraySlice<UInt8>) {
    name = inside.prefix { $0 > 0x20 }
    localName = Self.local(name)
    attributes = inside[name.endIndex...]
  }

  /// The namespace prefix including its colon, or empty if there is none.
  var prefix: ArraySlice<UInt8> { name[..<localName.startIndex] }

  /// Returns whether the local name is `local`. The namespace prefix is ignored, because documents can use different
  /// prefixes for the same namespace.
  package func isNamed(_ local: StaticString) -> Bool { Self.equal(localName, local) }

  /// Returns the decoded value of the first attribute with the local name `local`, or nil if there is none. Prefix
  /// declarations (`xmlns:name`) are skipped.
  package func attribute(_ local: StaticString) throws(XMLError) -> String? {
    var rest = attributes
    while let (name, value) = try Self.nextAttribute(in: &rest) {
      if Self.equal(Self.local(name), local), !name.starts(with: "xmlns:".utf8) {
        return String(decoding: try XMLText.decoded(value), as: UTF8.self)
      }
    }
    return nil
  }

  /// Calls `body` with the qualified name and the undecoded value of each attribute.
  package func forEachAttribute(_ body: (_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) -> Void)
    throws(XMLError)
  {
    var rest = attributes
    while case let start = rest.drop(while: { $0 <= 0x20 }), !start.isEmpty {
      guard let (name, value) = try Self.nextAttribute(in: &rest), !name.isEmpty,
        start[name.endIndex...].first(where: { $0 > 0x20 }) == UInt8(ascii: "=")
      else { throw .malformed("an attribute lacks its name or its value") }
      body(name, value)
    }
  }

  private static func nextAttribute(in rest: inout ArraySlice<UInt8>) throws(XMLError)
    -> (name: ArraySlice<UInt8>, value: ArraySlice<UInt8>)?
  {
    guard let equals = rest.firstIndex(of: UInt8(ascii: "=")) else { return nil }
    let value = rest[(equals + 1)...].drop { $0 <= 0x20 }
    guard let quote = value.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'"),
      let end = value.dropFirst().firstIndex(of: quote)
    else { throw .malformed("an attribute's value is not quoted") }
    let name = rest[..<equals].drop { $0 <= 0x20 }.prefix { $0 > 0x20 }
    rest = rest[(end + 1)...]
    return (name, value[..<end].dropFirst())
  }

  private static func equal(_ name: ArraySlice<UInt8>, _ text: StaticString) -> Bool {
    name.count == text.utf8CodeUnitCount && text.withUTF8Buffer { name.elementsEqual($0) }
  }

  private static func local(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    name.firstIndex(of: UInt8(ascii: ":")).map { name[($0 + 1)...] } ?? name
  }
}

/// The decoder for XML character data and attribute values.
enum XMLText {
  private static let entities: [String: Unicode.Scalar] = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"]

  /// Decodes character references and the five predefined entities. Converts each literal CR LF or lone CR to LF (XML
  /// 1.0, section 2.11).
  ///
  /// An `&` that starts neither a character reference nor a predefined entity is kept as it is, because many sitemaps
  /// do not escape the ampersands in their URLs.
  static func decoded(_ text: ArraySlice<UInt8>) throws(XMLError) -> [UInt8] {
    var result: [UInt8] = []
    var rest = text
    while let special = rest.firstIndex(where: { $0 == UInt8(ascii: "&") || $0 == 0x0d }) {
      result += rest[..<special]
      rest = rest[(special + 1)...]
      if text[special] == 0x0d {
        if rest.first != 0x0a { result.append(0x0a) }
      } else if let end = rest.prefix(12).firstIndex(of: UInt8(ascii: ";")), let scalar = try scalar(rest[..<end]) {
        result += String(scalar).utf8
        rest = rest[(end + 1)...]
      } else {
        result.append(text[special])
      }
    }
    return result + rest
  }

  /// Returns the character for `reference`, the text between `&` and `;`, or nil for an unknown entity.
  private static func scalar(_ reference: ArraySlice<UInt8>) throws(XMLError) -> Unicode.Scalar? {
    let name = String(decoding: reference, as: UTF8.self)
    guard name.hasPrefix("#") else { return entities[name] }
    let code = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
    guard let scalar = code.flatMap(Unicode.Scalar.init) else {
      throw .malformed("&\(name); is not a character")
    }
    return scalar
  }
}
