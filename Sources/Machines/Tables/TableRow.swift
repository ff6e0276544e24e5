/// The cells of one table row, stored contiguously in one buffer.
package struct TableRow: Sendable {
  fileprivate(set) var text: [UInt8] = []
  /// The offset in `text` at which each cell ends.
  private var ends: [Int] = []
  /// The 1-based line of the file on which the row begins.
  var line = 1
  /// The reason why the row could not be split into cells; nil for a well-formed row.
  var problem: String?

  init() {}

  package var count: Int { ends.count }

  /// Returns an empty cell for an index past the end, because programs often omit trailing empty cells.
  package subscript(index: Int) -> ArraySlice<UInt8> {
    guard index < ends.count else { return [] }
    return text[(index == 0 ? 0 : ends[index - 1])..<ends[index]]
  }

  var cells: [ArraySlice<UInt8>] { (0..<count).map { self[$0] } }

  /// The number of cells up to and including the last non-blank one.
  var filledCount: Int {
    var count = ends.count
    while count > 0, Whitespace.isBlank(self[count - 1]) { count -= 1 }
    return count
  }

  // MARK: Building a row

  /// The offset in `text` at which the unfinished cell begins.
  var openCellStart: Int { ends.last ?? 0 }

  mutating func append(_ bytes: ArraySlice<UInt8>) { text.append(contentsOf: bytes) }
  mutating func append(_ byte: UInt8) { text.append(byte) }
  mutating func endCell() { ends.append(text.count) }

  /// Truncates `text` to `count` bytes, to drop the spaces before an opening quote or after a closing quote.
  mutating func truncate(to count: Int) { text.removeLast(text.count - count) }

  mutating func clear() {
    problem = nil
    text.removeAll(keepingCapacity: true)
    ends.removeAll(keepingCapacity: true)
  }
}

/// The leading apostrophe that marks a cell as text and not a formula, as in `'+49 30 123`. Ignareo's own CSV output
/// adds it.
enum FormulaEscape {
  private static let formulaPrefixes = Array("=+-@\t\r\n".utf8)

  static func removed(from cell: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard cell.first == UInt8(ascii: "'"), let next = cell.dropFirst().first, formulaPrefixes.contains(next) else {
      return cell
    }
    return cell.dropFirst()
  }
}

/// Detects and trims the whitespace around a text.
enum Whitespace {
  /// Whether the byte is a space or an ASCII control character, including the Ctrl-Z that ends DOS files.
  @inline(__always)
  static func isSpaceOrControl(_ byte: UInt8) -> Bool { byte <= 0x20 }

  static func isBlank(_ text: ArraySlice<UInt8>) -> Bool { trimmed(text).isEmpty }

  /// Removes whitespace from both ends, including no-break spaces and byte order marks.
  static func trimmed(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text = text
    while let first = text.first {
      if isSpaceOrControl(first) {
        text.removeFirst()
        // The UTF-8 encodings of the no-break space (U+00A0) and, below, of the byte order mark (U+FEFF).
      } else if text.starts(with: [0xc2, 0xa0]) {
        text.removeFirst(2)
      } else if text.starts(with: [0xef, 0xbb, 0xbf]) {
        text.removeFirst(3)
      } else {
        break
      }
    }
    while let last = text.last {
      if isSpaceOrControl(last) {
        text.removeLast()
      } else if last == 0xa0, text.dropLast().last == 0xc2 {
        text.removeLast(2)
      } else if last == 0xbf, text.suffix(3).elementsEqual([0xef, 0xbb, 0xbf]) {
        text.removeLast(3)
      } else {
        break
      }
    }
    return text
  }
}
