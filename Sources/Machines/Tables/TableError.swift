import Clockwork

/// Why a file gives no tasks, in words for the person who has it: the place, the cause, and the way out.
package struct TableError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Code: Sendable {
    /// What was asked for does not fit the file: told before anything is sent.
    case usage
    /// The file itself is broken, or holds what nobody can read for sure.
    case content
    /// It is in a code page that nobody can tell: whoever has it can.
    case charset
    /// The file was read to its end, and only the lines in `invalid` are wrong.
    case invalidLines
  }

  package private(set) var code: Code
  package let text: String
  /// All invalid lines that were found up to this error.
  package private(set) var invalid = InvalidLines()

  /// Cells may hold line breaks, and a message is a line.
  package init(_ code: Code = .content, _ text: String) { (self.code, self.text) = (code, text.printable) }

  package init(line: Int, _ text: String) { self.init(.content, "line \(line): \(text)") }

  /// - Parameter fatal: what ended the reading before the end of the file.
  init(_ invalid: InvalidLines, fatal: TableError? = nil) {
    self = fatal ?? TableError(.content, invalid.first.first ?? "")
    if fatal == nil { code = .invalidLines }
    self.invalid = invalid
  }

  package var description: String { text }

  /// A cell or a name inside a message, which it must not fill.
  static func quoted(_ text: some Collection<UInt8>) -> String {
    "'\(String(decoding: text.prefix(80), as: UTF8.self))\(text.count > 80 ? "…" : "")'"
  }
}
