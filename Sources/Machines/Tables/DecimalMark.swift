import Substitution

/// Which of point and comma parts the decimals in a file's numbers.
///
/// `1.234` alone may be either of two numbers. A file is saved by one program in one country: another number of it,
/// such as `12.5` or `1.234,56`, tells how all of them are meant.
struct DecimalMark: Sendable {
  private static let point = UInt8(ascii: ".")
  private static let comma = UInt8(ascii: ",")

  private var hasPoint: Bool
  private var hasComma = false

  /// - Parameter isPoint: the file is known to write numbers with a decimal point.
  init(isPoint: Bool = false) { hasPoint = isPoint }

  /// nil while nothing tells, and where numbers of the file speak against each other.
  var mark: UInt8? { hasPoint == hasComma ? nil : hasPoint ? Self.point : Self.comma }

  /// Learns from a cell of which a number is to be made.
  mutating func learn(from text: ArraySlice<UInt8>) {
    guard text.count < 40, !hasPoint || !hasComma else { return }
    let marks = text.indices.filter { text[$0] == Self.point || text[$0] == Self.comma }
    guard let last = marks.last, let first = marks.first,
      (try? TextFunction.number.applied(to: Array(text))) != nil
    else { return }
    // Of several equal marks none parts the decimals. A single one that is no riddle does.
    let isThousands = marks.count > 1 && text[first] == text[last]
    if (text[last] == Self.point) != isThousands { hasPoint = true } else { hasComma = true }
  }

  func number(of text: [UInt8]) throws(TextFunction.Failure) -> [UInt8] {
    if let number = Self.plain(text) { return number }
    do throws(TextFunction.Failure) {
      return try TextFunction.number.applied(to: text)
    } catch {
      guard let clear = cleared(text), let number = try? TextFunction.number.applied(to: clear) else { throw error }
      return number
    }
  }

  /// `1.234` without its mark where that parts thousands, else with one more digit, after which it can mean one thing.
  private func cleared(_ text: [UInt8]) -> [UInt8]? {
    let marks = text.indices.filter { text[$0] == Self.point || text[$0] == Self.comma }
    guard let mark, marks.count == 1, marks[0] + 3 < text.count else { return nil }
    var text = text
    if text[marks[0]] == mark { text.insert(UInt8(ascii: "0"), at: marks[0] + 4) } else { text.remove(at: marks[0]) }
    return text
  }

  /// The short way for what most cells hold, and nobody can take for another number: `42`, `-7`, `19.99`, `12,5`.
  private static func plain(_ text: [UInt8]) -> [UInt8]? {
    let start = text.first == UInt8(ascii: "-") ? 1 : 0
    var mark: Int?
    for place in start..<text.count where text[place] &- 0x30 >= 10 {
      guard mark == nil, text[place] == point || text[place] == comma else { return nil }
      mark = place
    }
    let whole = (mark ?? text.count) - start
    guard (1...15).contains(whole), text[start] != UInt8(ascii: "0") || whole == 1 && mark != nil else { return nil }
    guard let mark else { return text }
    guard (2...3).contains(text.count - mark), text[text.count - 1] != UInt8(ascii: "0") else { return nil }
    var text = text
    text[mark] = point
    return text
  }
}
