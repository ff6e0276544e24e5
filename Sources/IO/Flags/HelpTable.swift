import Clockwork

/// A two-column table of names and descriptions, wrapped to fit a terminal. Help pages use it for commands and flags.
package struct HelpTable {
  /// The maximum width of help text, in columns. Help is wrapped to this width if the output is not a terminal, or if
  /// the terminal is wider than this.
  package static let maxHelpWidth = 100

  /// The number of spaces between the two columns.
  private static let gap = 2
  /// The minimum width of the description column. In a very narrow terminal, lines therefore overflow and the terminal
  /// wraps them, which is easier to read than a narrower column.
  private static let minDescriptionWidth = 30

  /// The rows of the table. Each element of `text` is one paragraph.
  package var entries: [(name: String, text: [String])] = []

  package init() {}

  package mutating func add(_ name: String, _ text: String...) { entries.append((name, text)) }

  /// Renders the table.
  ///
  /// - Parameter width: the available width in terminal columns; `.max` disables wrapping.
  package func text(indent: Int = 0, width: Int = .max) -> String {
    let widest = entries.map { TextWidth.of($0.name) }.max() ?? 0
    // Limit the width of the name column, so that a few long names do not narrow every description. A name that exceeds
    // the limit gets a line of its own.
    let nameWidth = width == .max ? widest : min(widest, max(0, width / 3 - indent - Self.gap))
    let start = indent + nameWidth + Self.gap
    let padding = String(repeating: " ", count: start)
    return entries.map { name, text in
      let lines = text.flatMap {
        Self.wrapped($0, to: width == .max ? .max : max(Self.minDescriptionWidth, width - start))
      }
      let head =
        String(repeating: " ", count: indent) + name
        + String(repeating: " ", count: max(0, nameWidth - TextWidth.of(name)))
      guard let first = lines.first else { return head + "\n" }
      let opening =
        TextWidth.of(name) > nameWidth ? "\(head)\n\(padding)" : head + String(repeating: " ", count: Self.gap)
      return opening + ([first] + lines.dropFirst().map { padding + $0 }).joined(separator: "\n") + "\n"
    }.joined()
  }

  /// Wraps each line of preformatted `text` that is wider than `width` at word boundaries.
  ///
  /// Continuation lines normally get the indentation of the original line. An exception is an indented table row, which
  /// consists of a name, at least two spaces and a description. If the description starts within the first half of
  /// `width`, continuation lines align with the description.
  ///
  /// - Parameter width: the available width in terminal columns; `.max` selects `maxHelpWidth`.
  package static func wrappingLongLines(_ text: String, to width: Int) -> String {
    let width = width == .max ? maxHelpWidth : width
    return text.split(separator: "\n", omittingEmptySubsequences: false).flatMap { line -> [String] in
      guard TextWidth.of(String(line)) > width else { return [String(line)] }
      let leadingSpaces = line.prefix { $0 == " " }.count
      var start = leadingSpaces
      if leadingSpaces > 0, let space = line.dropFirst(leadingSpaces).firstRange(of: "  ") {
        start = line.distance(
          from: line.startIndex, to: line[space.lowerBound...].firstIndex { $0 != " " } ?? space.upperBound)
      }
      let hangingIndent = start <= width / 2 ? start : leadingSpaces
      let lines = wrapped(String(line.dropFirst(hangingIndent)), to: width - hangingIndent)
      let padding = String(repeating: " ", count: hangingIndent)
      return [line.prefix(hangingIndent) + lines[0]] + lines.dropFirst().map { padding + $0 }
    }.joined(separator: "\n")
  }

  /// Wraps `text` at spaces to `width` columns and returns the lines. Words are never split, so a line with a single
  /// long word can exceed `width`.
  package static func wrapped(_ text: String, to width: Int) -> [String] {
    var lines = [""]
    var remainingWidth = width
    for word in text.split(separator: " ") {
      let length = TextWidth.of(String(word))
      if lines[lines.count - 1].isEmpty {
        lines[lines.count - 1] = String(word)
        remainingWidth = width - length
      } else if length < remainingWidth {
        lines[lines.count - 1] += " " + word
        remainingWidth -= length + 1
      } else {
        lines.append(String(word))
        remainingWidth = width - length
      }
    }
    return lines
  }
}
