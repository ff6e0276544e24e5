/// The value of a curl option, in which each `{{placeholder}}` is one token.
///
/// Placeholders are later filled with cells from a row of the input file. Options are parsed before that, so neither a
/// cell nor a column name can act as curl's syntax.
package struct OptionText {
  enum Token: Equatable {
    case scalar(Unicode.Scalar)
    /// Escaped literal braces: `\{{`.
    case braces
    /// The text between a placeholder's braces.
    case placeholder(String)

    var isPlaceholder: Bool { if case .placeholder = self { true } else { false } }

    var text: String {
      switch self {
      case .scalar(let scalar): String(scalar)
      case .braces: "\\{{"
      case .placeholder(let inside): "{{\(inside)}}"
      }
    }

    /// Returns the token's text. A placeholder gets `|function` appended, unless it already ends with that function or
    /// with one of the `alternatives`.
    func applying(_ function: String, unless alternatives: String...) -> String {
      guard case .placeholder(let inside) = self else { return text }
      let last = inside.split(separator: "|").dropFirst().last?.filter { $0 != " " }
      return last.map((alternatives + [function]).contains) == true ? text : "{{\(inside)|\(function)}}"
    }
  }

  private static let maxPlaceholderLength = 1_000

  let tokens: ArraySlice<Token>

  init(tokens: ArraySlice<Token>) { self.tokens = tokens }

  init(_ text: String) {
    var tokens = [Token]()
    var remaining = Array(text.unicodeScalars)[...]
    while let scalar = remaining.popFirst() {
      if scalar == "\\", remaining.starts(with: ["{", "{"]) {
        tokens.append(.braces)
        remaining.removeFirst(2)
        // In `{{{name}}`, the first brace is literal text, as at the start of a JSON object.
      } else if scalar == "{", remaining.first == "{", remaining.dropFirst().first != "{",
        let end = remaining.prefix(Self.maxPlaceholderLength).firstRange(of: ["}", "}"])
      {
        tokens.append(.placeholder(String(String.UnicodeScalarView(remaining[..<end.lowerBound].dropFirst()))))
        remaining = remaining[end.upperBound...]
      } else {
        tokens.append(.scalar(scalar))
      }
    }
    self.tokens = tokens[...]
  }

  var text: String { tokens.map(\.text).joined() }
  package var hasPlaceholders: Bool { tokens.contains(where: \.isPlaceholder) }
  /// The unescaped text before the first placeholder, and after the last one.
  package var literalPrefix: String { Self.literal(tokens.prefix { !$0.isPlaceholder }) }
  package var literalSuffix: String { Self.literal(tokens.reversed().prefix { !$0.isPlaceholder }.reversed()) }

  /// The text without leading whitespace.
  var trimmed: OptionText { OptionText(tokens: tokens.drop { if case .scalar(..." ") = $0 { true } else { false } }) }

  /// Returns the text after `prefix`, or nil if the text does not begin with `prefix`.
  func after(_ prefix: String) -> OptionText? {
    let prefix = prefix.unicodeScalars.map(Token.scalar)
    return tokens.starts(with: prefix) ? OptionText(tokens: tokens.dropFirst(prefix.count)) : nil
  }

  /// Splits the text at the first separator. Returns nil if there is none.
  func cut(at separator: Unicode.Scalar) -> (before: OptionText, after: OptionText)? {
    tokens.firstIndex(of: .scalar(separator)).map {
      (OptionText(tokens: tokens[..<$0]), OptionText(tokens: tokens[($0 + 1)...]))
    }
  }

  private static func literal(_ tokens: some Sequence<Token>) -> String {
    tokens.map { $0 == .braces ? "{{" : $0.text }.joined()
  }
}
