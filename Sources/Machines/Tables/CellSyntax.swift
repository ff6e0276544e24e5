import HTTP
import JSON
import Substitution

/// The syntax that surrounds a placeholder in a string of a request template. It determines how the table cell that
/// fills the placeholder is escaped, so that the cell cannot change the surrounding structure.
///
/// The initializers detect the syntax from `literal`, the template text before the placeholder.
enum CellSyntax: Hashable, Sendable {
  case cookieValue
  case jsonString
  case jsonStringInCookie
  /// In a JSON string in a URL-encoded body. The placeholder's `|url` function has already percent-encoded the cell.
  case jsonStringInForm
  /// The value of a JSON object's member.
  case jsonValue
  /// In a JSON array, where a cell may hold several elements or none.
  case jsonElements

  private static let quote = UInt8(ascii: "\"")
  private static let semicolon = UInt8(ascii: ";")

  /// Returns nil outside a cookie's value, because the cell then holds entire cookies.
  init?(inCookiesAfter literal: [UInt8]) {
    guard let value = Self.lastValue(in: literal, separator: Self.semicolon) else { return nil }
    self = Self.endsInJSONString(value) ? .jsonStringInCookie : .cookieValue
  }

  /// Returns nil unless the placeholder is in a JSON string in a form field, as in Slack's `payload={"text":"…"}`.
  init?(inFormAfter literal: [UInt8]) {
    guard !Self.endsInJSONString(literal), let value = Self.lastValue(in: literal, separator: UInt8(ascii: "&")),
      Self.endsInJSONString(PercentEncoding.decoded(value, plusIsSpace: true))
    else { return nil }
    self = .jsonStringInForm
  }

  /// Returns nil if the placeholder is in the middle of a number.
  init?(inJSONAfter literal: [UInt8]) {
    var isInString = false
    var isEscaped = false
    for byte in literal {
      if byte == Self.quote, !isEscaped { isInString.toggle() }
      isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
    }
    switch literal.last(where: { $0 > 0x20 }) {
    case _ where isInString: self = .jsonString
    case UInt8(ascii: ":"): self = .jsonValue
    case UInt8(ascii: "["), UInt8(ascii: ","): self = .jsonElements
    default: return nil
    }
  }

  /// Whether a form field looks like a JSON document, which many APIs accept without a media type. The check is strict,
  /// so that `[{{tag}}]` counts as plain text.
  static func isJSON(_ field: [UInt8]) -> Bool {
    let text = Whitespace.trimmed(field[...])
    let inside = Whitespace.trimmed(text.dropFirst())
    if text.first == UInt8(ascii: "{") { return inside.first == quote && text.last == UInt8(ascii: "}") }
    return text.first == UInt8(ascii: "[") && text.last == UInt8(ascii: "]") && text.contains(quote)
      && inside.first.map("\"{[-0123456789".utf8.contains) == true
  }

  /// Returns the text after the `=` of the last `name=value` pair, or nil if that pair has no `=` yet.
  private static func lastValue(in pairs: [UInt8], separator: UInt8) -> [UInt8]? {
    let pair = pairs[(pairs.lastIndex(of: separator) ?? 0)...]
    return pair.firstIndex(of: UInt8(ascii: "=")).map { Array(pair[($0 + 1)...]) }
  }

  /// Whether the text is an unfinished JSON document that ends inside a string.
  private static func endsInJSONString(_ text: [UInt8]) -> Bool {
    // Append a closing brace or bracket, because `isJSON` expects a complete document.
    "}]".utf8.contains { isJSON(text + [$0]) } && CellSyntax(inJSONAfter: text) == .jsonString
  }

  /// Escapes the text for a JSON string, without the enclosing quotes.
  private static func escaped(_ text: [UInt8]) -> [UInt8] {
    Array(JSONValue.string(String(decoding: text, as: UTF8.self)).bytes.dropFirst().dropLast())
  }

  /// Escapes a cell for this syntax.
  ///
  /// - Parameter json: parses the cell as one JSON value.
  func escaping(_ cell: [UInt8], json: ([UInt8]) throws(TableError) -> JSONValue) throws(TableError) -> [UInt8] {
    switch self {
    case .cookieValue:
      // A value that was copied from a browser is already encoded, and may be quoted or contain JSON.
      let isSafe = !cell.contains(Self.semicolon) && (!cell.contains(Self.quote) || (try? JSONValue.parse(cell)) != nil)
      return isSafe ? cell : PlaceholderPercentEncoding.encoded(cell)
    case .jsonString: return Self.escaped(cell)
    case .jsonStringInCookie: return Self.escaped(cell).replacing([Self.semicolon], with: #"\u003b"#.utf8)
    case .jsonStringInForm:
      return PlaceholderPercentEncoding.encoded(Self.escaped(PercentEncoding.decoded(cell, plusIsSpace: false)))
    case .jsonElements where (try? JSONValue.parse(Array("[".utf8) + cell + "]".utf8)) != nil: return cell
    case .jsonValue, .jsonElements: return Array(try (Whitespace.isBlank(cell[...]) ? .null : json(cell)).bytes)
    }
  }
}
