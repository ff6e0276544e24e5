import Clockwork

/// An error in reading tasks from a file. Its text is for the user, and gives the position, the cause and the fix.
package struct TableError: Error, Equatable, Sendable, CustomStringConvertible {
  package enum Code: Sendable {
    /// The options or the template do not match the file. Reported before anything is sent.
    case usage
    /// The file is malformed or ambiguous.
    case content
    /// The file's character encoding cannot be detected, so the user must specify it.
    case charset
    /// The file was read to its end, and the only errors are the invalid lines that this error lists.
    case invalidLines
  }

  package private(set) var code: Code
  package let text: String
  /// All invalid lines that were found up to this error.
  package private(set) var invalidLines = InvalidLines()

  /// Makes `text` printable, because it may quote cells with line breaks and a message must be one line.
  package init(_ code: Code = .content, _ text: String) {
    self.code = code
    self.text = text.printable
  }

  package init(line: Int, _ text: String) { self.init(.content, "line \(line): \(text)") }

  /// - Parameter fatal: the error that stopped reading before the end of the file, if any.
  init(_ invalid: InvalidLines, fatal: TableError? = nil) {
    self = fatal ?? TableError(.content, invalid.firstMessages.first ?? "")
    if fatal == nil { code = .invalidLines }
    self.invalidLines = invalid
  }

  package var description: String { text }

  /// Quotes a cell or a name for a message, truncated to 80 bytes.
  static func quoted(_ text: some Collection<UInt8>) -> String {
    "'\(String(decoding: text.prefix(80), as: UTF8.self))\(text.count > 80 ? "…" : "")'"
  }
}
