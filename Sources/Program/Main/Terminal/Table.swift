import Clockwork

/// A plain-text table for terminal output. Each column is as wide as its widest cell, unless the table must shrink to
/// fit the terminal.
struct Table {
  enum Alignment { case left, right }

  /// How a column is treated when the table is wider than the terminal.
  enum OverflowPolicy: Equatable {
    /// The column keeps its full width. For example, a truncated id would be useless.
    case keep
    /// The column's cells are truncated.
    case truncate
    /// The column is dropped. Columns with higher numbers are dropped first.
    case drop(Int)
  }

  struct Column {
    let heading: String
    let alignment: Alignment
    let overflow: OverflowPolicy

    static func left(_ heading: String, _ overflow: OverflowPolicy = .keep) -> Column {
      Column(heading: heading, alignment: .left, overflow: overflow)
    }

    static func right(_ heading: String, _ overflow: OverflowPolicy = .keep) -> Column {
      Column(heading: heading, alignment: .right, overflow: overflow)
    }
  }

  let columns: [Column]
  private(set) var rows: [[String]] = []

  init(_ columns: [Column]) { self.columns = columns }

  mutating func add(_ cells: [String]) {
    precondition(cells.count == columns.count, "\(cells.count) cells for \(columns.count) columns")
    rows.append(cells.map(Self.printable))
  }

  /// Renders the table as newline-terminated lines, indented by `indent` spaces. The heading row is omitted if all
  /// headings are empty.
  ///
  /// - Parameter width: the available width in characters.
  func text(indent: Int = 0, width: Int = .max) -> String {
    text(layout(width: width - indent), indent: indent, width: width)
  }

  static func pad(_ text: String, _ width: Int, _ alignment: Alignment) -> String {
    let padding = String(repeating: " ", count: max(0, width - TextWidth.of(text)))
    return alignment == .left ? text + padding : padding + text
  }

  /// Makes text safe to print on a terminal. A cell may hold untrusted text, such as a server's error message.
  static func printable(_ text: String) -> String { text.printable }
}

// MARK: Fitting a terminal

extension Table {
  /// The number of spaces between columns.
  private static let gap = 2
  /// The minimum width of a truncated column. A narrower cell would be unreadable.
  private static let minTruncatedWidth = 8

  /// The width of each visible column, keyed by column index.
  struct Layout: Equatable { fileprivate(set) var widths: [Int: Int] = [:] }

  private var hasHeadings: Bool { columns.contains { !$0.heading.isEmpty } }

  func layout(width: Int) -> Layout {
    var layout = Layout()
    for (index, column) in columns.enumerated() {
      layout.widths[index] = rows.reduce(TextWidth.of(column.heading)) { max($0, TextWidth.of($1[index])) }
    }
    func excess() -> Int {
      layout.widths.values.reduce(0, +) + Self.gap * max(0, layout.widths.count - 1) - width
    }
    while excess() > 0, let index = nextColumnToDrop(in: layout) { layout.widths[index] = nil }
    // Truncate the widest columns first.
    let truncatable = layout.widths.filter { columns[$0.key].overflow == .truncate }.sorted {
      ($1.value, $0.key) < ($0.value, $1.key)
    }
    for (index, fullWidth) in truncatable where excess() > 0 {
      layout.widths[index] = min(fullWidth, max(Self.minTruncatedWidth, fullWidth - excess()))
    }
    return layout
  }

  /// The index of the next column to drop, or nil if no remaining column may be dropped.
  private func nextColumnToDrop(in layout: Layout) -> Int? {
    let ranks = layout.widths.keys.compactMap { index -> (rank: Int, index: Int)? in
      guard case .drop(let rank) = columns[index].overflow else { return nil }
      return (rank, index)
    }
    return ranks.max { $0 < $1 }?.index
  }

  /// Renders the rows with a given layout. The layout may have been computed for earlier rows, so cells may exceed its
  /// widths.
  func text(_ layout: Layout, indent: Int = 0, width: Int = .max, withHeadings: Bool = true) -> String {
    let lines = (withHeadings && hasHeadings ? [columns.map(\.heading)] : []) + rows
    return lines.map { cells in
      let padded = layout.widths.sorted { $0.key < $1.key }.map { index, width in
        let cell = columns[index].overflow == .truncate ? TextWidth.truncate(cells[index], to: width) : cells[index]
        return Self.pad(cell, width, columns[index].alignment)
      }
      var line =
        String(repeating: " ", count: indent) + padded.joined(separator: String(repeating: " ", count: Self.gap))
      while line.last == " " { line.removeLast() }
      return TextWidth.truncate(line, to: width) + "\n"
    }.joined()
  }
}
