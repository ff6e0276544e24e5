import Clockwork

/// Rows under headings, each column as wide as its widest cell: what people read where machines take `--json`.
struct Table {
  enum Alignment { case left, right }

  /// What becomes of a column for which the terminal has no room.
  enum Yielding: Equatable {
    /// It stays as it is: an id that is cut is of no use.
    case never
    /// Its cells are cut.
    case cut
    /// It is left out, the one with the highest number first.
    case goes(Int)
  }

  struct Column {
    let heading: String
    let alignment: Alignment
    let yielding: Yielding

    static func left(_ heading: String, _ yielding: Yielding = .never) -> Column {
      Column(heading: heading, alignment: .left, yielding: yielding)
    }

    static func right(_ heading: String, _ yielding: Yielding = .never) -> Column {
      Column(heading: heading, alignment: .right, yielding: yielding)
    }
  }

  let columns: [Column]
  private(set) var rows: [[String]] = []

  init(_ columns: [Column]) { self.columns = columns }

  mutating func add(_ cells: [String]) {
    precondition(cells.count == columns.count, "\(cells.count) cells for \(columns.count) columns")
    rows.append(cells.map(Self.printable))
  }

  /// Lines that end in a line break, indented by `indent` blanks; headings are left out where all are empty.
  /// - Parameter width: the columns that there are.
  func text(indent: Int = 0, width: Int = .max) -> String {
    text(layout(width: width - indent), indent: indent, width: width)
  }

  static func pad(_ text: String, _ width: Int, _ alignment: Alignment) -> String {
    let blanks = String(repeating: " ", count: max(0, width - TextWidth.of(text)))
    return alignment == .left ? text + blanks : blanks + text
  }

  /// A cell comes from elsewhere, an error's text perhaps.
  static func printable(_ text: String) -> String { text.printable }
}

// MARK: Fitting a terminal

extension Table {
  private static let gap = 2
  /// A cell that is cut further says nothing.
  private static let narrowest = 8

  /// The width of each column that is shown.
  struct Layout: Equatable { fileprivate(set) var widths: [Int: Int] = [:] }

  private var hasHeadings: Bool { columns.contains { !$0.heading.isEmpty } }

  func layout(width: Int) -> Layout {
    var layout = Layout()
    for (place, column) in columns.enumerated() {
      layout.widths[place] = rows.reduce(TextWidth.of(column.heading)) { max($0, TextWidth.of($1[place])) }
    }
    func excess() -> Int {
      layout.widths.values.reduce(0, +) + Self.gap * max(0, layout.widths.count - 1) - width
    }
    while excess() > 0, let place = dispensable(in: layout) { layout.widths[place] = nil }
    let cuttable = layout.widths.filter { columns[$0.key].yielding == .cut }.sorted {
      ($1.value, $0.key) < ($0.value, $1.key)
    }
    for (place, natural) in cuttable where excess() > 0 {
      layout.widths[place] = min(natural, max(Self.narrowest, natural - excess()))
    }
    return layout
  }

  /// The column that is missed least.
  private func dispensable(in layout: Layout) -> Int? {
    let ranks = layout.widths.keys.compactMap { place -> (rank: Int, place: Int)? in
      guard case .goes(let rank) = columns[place].yielding else { return nil }
      return (rank, place)
    }
    return ranks.max { $0 < $1 }?.place
  }

  /// Rows that came later may be wider than the layout, which was made for others.
  func text(_ layout: Layout, indent: Int = 0, width: Int = .max, withHeadings: Bool = true) -> String {
    let lines = (withHeadings && hasHeadings ? [columns.map(\.heading)] : []) + rows
    return lines.map { cells in
      let padded = layout.widths.sorted { $0.key < $1.key }.map { place, width in
        let cell = columns[place].yielding == .cut ? TextWidth.truncate(cells[place], to: width) : cells[place]
        return Self.pad(cell, width, columns[place].alignment)
      }
      var line =
        String(repeating: " ", count: indent) + padded.joined(separator: String(repeating: " ", count: Self.gap))
      while line.last == " " { line.removeLast() }
      return TextWidth.truncate(line, to: width) + "\n"
    }.joined()
  }
}
