import Digests
internal import HTML
internal import JSON

/// A function that transforms a placeholder's value before it is substituted, as in `{{name|trim|url}}`.
package enum TextFunction: String, CaseIterable, Sendable {
  /// Percent-encodes everything except ASCII letters, digits, `-`, `.`, `_` and `~`, so that the result is safe
  /// anywhere in a URL.
  case url
  /// Decodes one level of HTML character references.
  case unescape
  /// Encodes the value's bytes as base64.
  case base64
  /// Removes leading and trailing Unicode whitespace, including no-break spaces and U+FEFF.
  case trim
  /// Parses a number as a web page displays it. See `LocalizedNumber`.
  case number
  /// Leaves the text unchanged. If the placeholder is in a URL, this also turns off the automatic percent-encoding and
  /// validation that `URLSlot` applies to the value.
  case raw

  /// The maximum number of functions in one placeholder. A function can lengthen the text, so an unbounded chain could
  /// produce arbitrarily long text.
  package static let maxChainLength = 8

  /// An error for input that a function cannot convert. `message` is a sentence that quotes the input.
  package struct Failure: Error { package let message: String }

  /// Returns the result of applying the function to `text`. For `number`, the result is the text of a JSON number.
  package func applied(to text: [UInt8]) throws(Failure) -> [UInt8] {
    switch self {
    case .url: PlaceholderPercentEncoding.encoded(text)
    case .unescape: CharacterReferences.decoded(text)
    case .base64: Array(Base64.encode(text).utf8)
    case .raw: text
    case .trim: Self.trimmed(text)
    case .number: try LocalizedNumber.json(of: text)
    }
  }

  private static func trimmed(_ text: [UInt8]) -> [UInt8] {
    func isWhitespace(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isWhitespace || scalar == "\u{feff}" }
    var scalars = String(decoding: text, as: UTF8.self).unicodeScalars.drop(while: isWhitespace)
    while let last = scalars.last, isWhitespace(last) { scalars.removeLast() }
    return Array(String(scalars).utf8)
  }
}

// MARK: Spelling suggestions

extension TextFunction {
  /// Returns the function whose name is most similar to `name`.
  package static func nearest(to name: String) -> TextFunction {
    func relativeDistance(_ function: TextFunction) -> Int {
      100 * function.distance(to: name) / max(function.rawValue.utf8.count, name.utf8.count)
    }
    return allCases.min { relativeDistance($0) < relativeDistance($1) } ?? .url
  }

  /// Returns whether `name` is evidently an attempt to name a function. It is either a misspelled function name or a
  /// longer word that starts with a function name, such as `urlencode` from other template languages.
  static func isNearMiss(by name: String) -> Bool {
    // Similarity to `raw` does not count, because too many ordinary words, such as `row`, are one edit away from `raw`.
    let function = nearest(to: name)
    return function != .raw && function.distance(to: name) <= (name.utf8.count < 5 ? 1 : 2)
  }

  /// Returns the edit distance from this function's name to `name`, or 1 if it is a proper prefix of `name`.
  private func distance(to name: String) -> Int {
    let functionName = Array(rawValue.utf8)
    // `| 0x20` lowercases ASCII letters, so the comparison is case-insensitive.
    let candidate = name.utf8.prefix(32).map { $0 | 0x20 }
    if candidate.count > functionName.count, candidate.starts(with: functionName) { return 1 }
    return NearestName.distance(functionName, candidate)
  }
}
