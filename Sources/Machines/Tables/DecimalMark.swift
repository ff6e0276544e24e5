import Substitution

/// Detects whether a file's numbers use a point or a comma as the decimal separator, and parses them accordingly.
///
/// On its own, `1.234` is ambiguous. But a file is saved by one program in one locale, so an unambiguous number in the
/// file, such as `12.5` or `1.234,56`, determines how to read all the others.
struct DecimalMark: Sendable {
  private static let point = UInt8(ascii: ".")
  private static let comma = UInt8(ascii: ",")

  /// Whether the file has shown evidence of a decimal point, and of a decimal comma.
  private var hasPoint: Bool
  private var hasComma = false

  /// - Parameter isPoint: the file is known to write numbers with a decimal point.
  init(isPoint: Bool = false) { hasPoint = isPoint }

  /// The decimal separator; nil if there is no evidence yet, or if the evidence conflicts.
  var mark: UInt8? { hasPoint == hasComma ? nil : hasPoint ? Self.point : Self.comma }

  /// Records the evidence in a cell that will be converted to a number.
  mutating func learn(from text: ArraySlice<UInt8>) {
    // Skip text that is too long to be a number, and stop once the evidence conflicts.
    guard text.count < 40, !hasPoint || !hasComma else { return }
    let marks = text.indices.filter { text[$0] == Self.point || text[$0] == Self.comma }
    guard let last = marks.last, let first = marks.first,
      (try? TextFunction.number.applied(to: Array(text))) != nil
    else { return }
    // The number parsed, so it is unambiguous. Its last mark is the decimal separator, unless that mark is repeated, as
    // in `1.234.567`. A repeated mark separates thousands, which makes the other character the decimal separator.
    let isThousands = marks.count > 1 && text[first] == text[last]
    if (text[last] == Self.point) != isThousands { hasPoint = true } else { hasComma = true }
  }

  /// Converts a cell to the text of a JSON number.
  func number(of text: [UInt8]) throws(TextFunction.Failure) -> [UInt8] {
    if let number = Self.plainNumber(text) { return number }
    do throws(TextFunction.Failure) {
      return try TextFunction.number.applied(to: text)
    } catch {
      guard let unambiguous = disambiguated(text), let number = try? TextFunction.number.applied(to: unambiguous) else {
        throw error
      }
      return number
    }
  }

  /// Rewrites an ambiguous number using the file's decimal separator. `1.234` becomes `1.2340` if the file uses a
  /// decimal point, and `1234` if it uses a decimal comma. Returns nil if the separator is unknown or the text has
  /// another form.
  private func disambiguated(_ text: [UInt8]) -> [UInt8]? {
    let marks = text.indices.filter { text[$0] == Self.point || text[$0] == Self.comma }
    guard let mark, marks.count == 1, marks[0] + 3 < text.count else { return nil }
    var text = text
    if text[marks[0]] == mark { text.insert(UInt8(ascii: "0"), at: marks[0] + 4) } else { text.remove(at: marks[0]) }
    return text
  }

  /// The fast path for common, unambiguous numbers: `42`, `-7`, `19.99`, `12,5`. Returns nil for any other text.
  private static func plainNumber(_ text: [UInt8]) -> [UInt8]? {
    let start = text.first == UInt8(ascii: "-") ? 1 : 0
    var mark: Int?
    for index in start..<text.count where text[index] &- 0x30 >= 10 {
      guard mark == nil, text[index] == point || text[index] == comma else { return nil }
      mark = index
    }
    let integerDigits = (mark ?? text.count) - start
    // A leading zero is plain only directly before the separator, as in `0.5`.
    guard (1...15).contains(integerDigits), text[start] != UInt8(ascii: "0") || integerDigits == 1 && mark != nil else {
      return nil
    }
    guard let mark else { return text }
    // Require one or two decimals without a trailing zero. Three decimals could be a group of thousands.
    guard (2...3).contains(text.count - mark), text[text.count - 1] != UInt8(ascii: "0") else { return nil }
    var text = text
    text[mark] = point
    return text
  }
}
