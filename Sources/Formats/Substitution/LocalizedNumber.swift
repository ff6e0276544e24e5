internal import JSON

/// A parser for numbers as web pages display them, with an optional currency. Examples are `$19.99`, `1,234.50`, `1
/// 234,50 €`, `CHF 1’234.–` and `-5`.
///
/// The thousands separator and the decimal separator are inferred from the text:
/// - Spaces and apostrophes are thousands separators. So is a point or comma that occurs several times.
/// - A point or comma that occurs once is the decimal separator in two cases. Either it follows a different separator,
///   as in `1,234.50`, or the digits around it are not valid thousands groups, as in `12.5`, `0,125` and `1234,567`.
/// - `1,234` and `1.234` are ambiguous and are rejected, because a price that is off by a factor of 1,000 is worse than
///   no price.
/// - Each thousands separator must be followed by three digits. The Indian numbering system is also accepted. In it,
///   only the last group has three digits and the inner groups have two: `12,34,567`.
///
/// Any other text is rejected, because it is unclear which number is meant by `12k`, `20 %`, `3 for $5` or `12:30`.
struct LocalizedNumber {
  private enum Separator { case point, comma, apostrophe, space }

  private static let maxBytes = 100

  /// The runs of digits between separators. `1,234.50` has the groups `1`, `234` and `50`.
  private var groups = [""]
  /// The separators in order. `separators[i]` is between `groups[i]` and `groups[i + 1]`.
  private var separators: [Separator] = []

  /// Parses `text` and returns it as a JSON number, with all significant digits and no redundant zeros.
  static func json(of text: [UInt8]) throws(TextFunction.Failure) -> [UInt8] {
    let truncatedText = String(decoding: text.prefix(maxBytes), as: UTF8.self)
    func failure(_ reason: String) -> TextFunction.Failure {
      TextFunction.Failure(message: "'\(truncatedText)\(text.count > maxBytes ? "…" : "")' \(reason)")
    }
    let scalars = Array(truncatedText.unicodeScalars)
    guard text.count <= maxBytes, let first = scalars.firstIndex(where: isDigit),
      let last = scalars.lastIndex(where: isDigit)
    else { throw failure("is not a number") }
    // A JSON number in scientific notation, such as `1.5e-7`, is returned unchanged.
    if let value = try? JSONValue.parse(text), value.kind == .number,
      truncatedText.contains(where: { "eE".contains($0) })
    {
      return Array(value.bytes)
    }
    var number = LocalizedNumber()
    guard let sign = number.read(before: scalars[..<first]), number.read(scalars[first...last]),
      number.read(after: scalars[(last + 1)...])
    else { throw failure("is not a single number with an optional currency: take that out with a regex") }
    if let ambiguousInterpretations = number.ambiguousInterpretations {
      throw failure(
        "may be \(ambiguousInterpretations): take the digits before and after the separator with a regex each")
    }
    guard let value = number.value else { throw failure("has invalid digit separators") }
    return Array((value == "0" ? value : sign + value).utf8)
  }

  // MARK: Interpreting separators

  /// The two interpretations of an ambiguous number, for the error message, or nil if it is unambiguous.
  private var ambiguousInterpretations: String? {
    guard separators == [.point] || separators == [.comma], groups[1].utf8.count == 3,
      Self.hasValidGrouping(groups[...])
    else {
      return nil
    }
    return "\(groups[0])\(groups[1]) or \(groups[0]).\(groups[1])"
  }

  /// The number without its sign, in JSON notation, or nil if its separators are inconsistent or misplaced.
  private var value: String? {
    let last = separators.last
    let hasDecimals = (last == .point || last == .comma) && !separators.dropLast().contains { $0 == last }
    let integerGroups = groups.dropLast(hasDecimals ? 1 : 0)
    let groupSeparators = separators.dropLast(hasDecimals ? 1 : 0)
    guard groupSeparators.allSatisfy({ $0 == groupSeparators.first }),
      integerGroups.count == 1 || Self.hasValidGrouping(integerGroups)
    else { return nil }
    let digits = integerGroups.joined().drop { $0 == "0" }
    var decimals = hasDecimals ? groups[groups.count - 1][...] : ""
    while decimals.last == "0" { decimals.removeLast() }
    return (digits.isEmpty ? "0" : String(digits)) + (decimals.isEmpty ? "" : ".\(decimals)")
  }

  /// Returns whether `groups` form an integer with valid thousands separators, in Western or Indian grouping.
  private static func hasValidGrouping(_ groups: ArraySlice<String>) -> Bool {
    let sizes = groups.map(\.utf8.count)
    let inner = sizes.dropFirst().dropLast()
    guard let first = sizes.first, first > 0, groups.first?.first != "0", sizes.last == 3 else { return false }
    return first <= 3 && inner.allSatisfy { $0 == 3 } || first <= 2 && inner.allSatisfy { $0 == 2 }
  }

  // MARK: Parsing

  /// Parses the digits and the separators between them. Returns false on any other character.
  private mutating func read(_ scalars: ArraySlice<Unicode.Scalar>) -> Bool {
    for scalar in scalars {
      if Self.isDigit(scalar) {
        groups[groups.count - 1].unicodeScalars.append(scalar)
      } else if let separator = Self.separator(scalar) {
        separators.append(separator)
        groups.append("")
      } else {
        return false
      }
    }
    return true
  }

  /// Parses the text before the first digit, which may contain a sign, a currency and a leading decimal separator.
  /// Returns the sign (`-` or an empty string), or nil if the text contains anything else.
  private mutating func read(before scalars: ArraySlice<Unicode.Scalar>) -> String? {
    // U+2212 is the typographic minus sign.
    let signs = scalars.filter { "+-\u{2212}".unicodeScalars.contains($0) }
    let others = scalars.filter { !signs.contains($0) }
    guard signs.count <= 1 else { return nil }
    if !Self.isCurrency(others[...]) {
      // The number may start with its decimal separator, as in `$.99`.
      guard let last = others.last, last == "." || last == ",", Self.isCurrency(others.dropLast()) else { return nil }
      separators.append(.point)
      groups.append("")
    }
    return signs.isEmpty || signs == ["+"] ? "" : "-"
  }

  /// Parses the text after the last digit, which may contain a point or comma, dashes after that, and a currency.
  /// Returns false if it contains anything else.
  private mutating func read(after scalars: ArraySlice<Unicode.Scalar>) -> Bool {
    var rest = scalars
    if let first = rest.first, first == "." || first == "," {
      rest.removeFirst()
      let dashes = rest.prefix { "-\u{2013}\u{2014}".unicodeScalars.contains($0) }
      // In a price such as `12,-`, the dashes stand for zero cents. A point or comma without dashes is punctuation from
      // the surrounding sentence and is ignored.
      if !dashes.isEmpty {
        separators.append(first == "." ? .point : .comma)
        groups.append("")
      }
      rest = rest.dropFirst(dashes.count)
    }
    return Self.isCurrency(rest)
  }

  private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { ("0"..."9").contains(scalar) }

  private static func separator(_ scalar: Unicode.Scalar) -> Separator? {
    switch scalar {
    case ".": .point
    case ",": .comma
    case "'", "\u{2019}": .apostrophe
    default: scalar.properties.generalCategory == .spaceSeparator ? .space : nil
    }
  }

  // MARK: Currencies

  /// Returns whether `scalars` contains nothing but whitespace, currency symbols and currency names. Returns true if it
  /// is empty.
  private static func isCurrency(_ scalars: ArraySlice<Unicode.Scalar>) -> Bool {
    scalars.split { $0.properties.isWhitespace }.allSatisfy { word in
      var word = word
      // The cent sign (U+00A2) is rejected. The currency is dropped from the result, so `50¢` would look the same as
      // `$50`.
      if let last = word.last, last != "\u{a2}", last.properties.generalCategory == .currencySymbol {
        word.removeLast()
        // The symbol may have a country prefix, as in `US$` or `R$`.
        return word.count <= 3 && word.allSatisfy { ("A"..."Z").contains($0) }
      }
      var name = String.UnicodeScalarView()
      name.append(contentsOf: word)
      return currencies.contains(String(name))
    }
  }

  private static let currencies = Set(
    """
    AED ARS AUD BDT BGN BRL CAD CHF CLP CNY COP CZK DKK EGP EUR GBP HKD HUF IDR ILS INR ISK JPY KES KRW KZT MAD MXN MYR
    NGN NOK NZD PEN PHP PKR PLN QAR RON RSD RUB SAR SEK SGD THB TRY TWD UAH USD UYU VND ZAR
    kr kr. Kč zł Ft lei Fr. Rs Rs. TL руб руб. грн лв лв.
    """.split(whereSeparator: \.isWhitespace).map(String.init))
}
