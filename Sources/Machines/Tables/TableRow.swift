/// The cells of one row, side by side in one piece of memory.
package struct TableRow: Sendable {
  fileprivate(set) var text: [UInt8] = []
  /// Where each cell ends.
  private var ends: [Int] = []
  /// Where the row begins in the file, from 1, as editors count.
  var line = 1
  /// Why the cells cannot be told apart; nil for a well-formed row.
  var problem: String?

  init() {}

  package var count: Int { ends.count }

  /// A cell that is not there is empty: programs leave out separators behind which nothing stands.
  package subscript(place: Int) -> ArraySlice<UInt8> {
    guard place < ends.count else { return [] }
    return text[(place == 0 ? 0 : ends[place - 1])..<ends[place]]
  }

  var cells: [ArraySlice<UInt8>] { (0..<count).map { self[$0] } }

  /// Up to the last cell in which anything stands.
  var filledCount: Int {
    var count = ends.count
    while count > 0, Blank.isAll(self[count - 1]) { count -= 1 }
    return count
  }

  // MARK: For its reader

  /// Where the cell begins that has not ended.
  var open: Int { ends.last ?? 0 }

  mutating func append(_ bytes: ArraySlice<UInt8>) { text.append(contentsOf: bytes) }
  mutating func append(_ byte: UInt8) { text.append(byte) }
  mutating func endCell() { ends.append(text.count) }

  /// Forgets the blanks before a quote, or those behind one.
  mutating func cut(to count: Int) { text.removeLast(text.count - count) }

  mutating func clear() {
    problem = nil
    text.removeAll(keepingCapacity: true)
    ends.removeAll(keepingCapacity: true)
  }
}

/// An apostrophe that says that a cell is a text and no formula, as our own tables have it: `'+49 30 123`.
enum TextMark {
  private static let formulas = Array("=+-@\t\r\n".utf8)

  static func removed(from cell: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard cell.first == UInt8(ascii: "'"), let next = cell.dropFirst().first, formulas.contains(next) else {
      return cell
    }
    return cell.dropFirst()
  }
}

/// Blanks as people and programs leave them around a text.
enum Blank {
  /// ASCII's own, with the Ctrl-Z that DOS ended files with.
  @inline(__always)
  static func isPlain(_ byte: UInt8) -> Bool { byte <= 0x20 }

  static func isAll(_ text: ArraySlice<UInt8>) -> Bool { trimmed(text).isEmpty }

  /// Without blanks at both ends, the no-break space and the byte order mark among them.
  static func trimmed(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text = text
    while let first = text.first {
      if isPlain(first) {
        text.removeFirst()
      } else if text.starts(with: [0xc2, 0xa0]) {
        text.removeFirst(2)
      } else if text.starts(with: [0xef, 0xbb, 0xbf]) {
        text.removeFirst(3)
      } else {
        break
      }
    }
    while let last = text.last {
      if isPlain(last) {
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
