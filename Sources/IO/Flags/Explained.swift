import Clockwork

/// Names with what is to be said about each, wrapped to fit a terminal: a help page's commands and flags.
package struct Explained {
  /// Help is wrapped to this many columns in a pipe and on wider terminals.
  package static let helpColumns = 100

  private static let gap = 2
  /// Lines shorter than this are harder to read than ones that the terminal breaks.
  private static let narrowestText = 30

  /// What is said is a paragraph each.
  package var entries: [(name: String, text: [String])] = []

  package init() {}

  package mutating func add(_ name: String, _ text: String...) { entries.append((name, text)) }

  /// - Parameter width: the columns that there are.
  package func text(indent: Int = 0, width: Int = .max) -> String {
    let widest = entries.map { TextWidth.of($0.name) }.max() ?? 0
    // A few long names must not push all texts to the edge: they get a line of their own.
    let names = width == .max ? widest : min(widest, max(0, width / 3 - indent - Self.gap))
    let start = indent + names + Self.gap
    let blanks = String(repeating: " ", count: start)
    return entries.map { name, text in
      let lines = text.flatMap { Self.wrapped($0, to: width == .max ? .max : max(Self.narrowestText, width - start)) }
      let head =
        String(repeating: " ", count: indent) + name + String(repeating: " ", count: max(0, names - TextWidth.of(name)))
      guard let first = lines.first else { return head + "\n" }
      let opening = TextWidth.of(name) > names ? "\(head)\n\(blanks)" : head + String(repeating: " ", count: Self.gap)
      return opening + ([first] + lines.dropFirst().map { blanks + $0 }).joined(separator: "\n") + "\n"
    }.joined()
  }

  /// Lines that are too long are broken between words. What goes on stands below where its text began: behind the
  /// blanks at the line's front, or behind a name and its gap.
  package static func folded(_ text: String, to width: Int) -> String {
    let width = width == .max ? helpColumns : width
    return text.split(separator: "\n", omittingEmptySubsequences: false).flatMap { line -> [String] in
      guard TextWidth.of(String(line)) > width else { return [String(line)] }
      let front = line.prefix { $0 == " " }.count
      var start = front
      if front > 0, let space = line.dropFirst(front).firstRange(of: "  ") {
        start = line.distance(
          from: line.startIndex, to: line[space.lowerBound...].firstIndex { $0 != " " } ?? space.upperBound)
      }
      let hanging = start <= width / 2 ? start : front
      let lines = wrapped(String(line.dropFirst(hanging)), to: width - hanging)
      let blanks = String(repeating: " ", count: hanging)
      return [line.prefix(hanging) + lines[0]] + lines.dropFirst().map { blanks + $0 }
    }.joined(separator: "\n")
  }

  /// Lines of whole words.
  package static func wrapped(_ text: String, to width: Int) -> [String] {
    var (lines, room) = ([""], width)
    for word in text.split(separator: " ") {
      let length = TextWidth.of(String(word))
      if lines[lines.count - 1].isEmpty {
        lines[lines.count - 1] = String(word)
        room = width - length
      } else if length < room {
        lines[lines.count - 1] += " " + word
        room -= length + 1
      } else {
        lines.append(String(word))
        room = width - length
      }
    }
    return lines
  }
}
