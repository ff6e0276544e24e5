import Clockwork
import JSON
import Tables

/// The output columns of `--rows` and `--each`, which write one row for each element of a response. The input file's
/// columns come first if they are kept, followed by the members of the elements.
///
/// An element that is not an object is the column `value`.
struct RowColumns {
  /// The maximum number of columns. With more, the member names are probably data, and each row would be mostly empty
  /// cells.
  static let maxColumns = 2_000

  private struct Names {
    private(set) var inOrder: [String] = []
    private(set) var indexes: [String: Int] = [:]

    /// Returns false if the name is new and the maximum is reached.
    mutating func insert(_ name: String) -> Bool {
      guard indexes[name] == nil else { return true }
      guard inOrder.count < RowColumns.maxColumns else { return false }
      indexes[name] = inOrder.count
      inOrder.append(name)
      return true
    }
  }

  /// `--columns`: a member's name, or a path with dots.
  private let named: [(name: String, path: JSONPointer)]?
  private let keepsInput: Bool
  /// The names of the input file's columns.
  private var input = Names()
  private var members = Names()
  /// The named columns that no row has had so far.
  private var unseen: Set<String>
  private var exceedsLimit = false

  init(named: [String]?, keepsInput: Bool) {
    self.named = named?.map { ($0, JSONPointer(tokens: $0.split(separator: ".").map(String.init))) }
    self.keepsInput = keepsInput
    unseen = Set(named ?? [])
  }

  /// Learns the columns from a row. Every row must be observed before a table's heading is written, unless all columns
  /// are named.
  mutating func observe(_ element: JSONValue, meta: JSONValue?) {
    if keepsInput { meta?.forEachMember { key, _ in _ = input.insert(key.string) } }
    guard named == nil || !unseen.isEmpty else { return }
    let row = Self.row(element)
    row.forEachMember { key, _ in if !members.insert(key.string) { exceedsLimit = true } }
    for column in named ?? [] where (row[column.name] ?? row.at(column.path)) != nil { unseen.remove(column.name) }
  }

  func remarks(isTable: Bool) -> [String] {
    guard let named else {
      guard exceedsLimit, isTable else { return [] }
      return [
        "the rows have more than \(Self.maxColumns) distinct fields, and the table omits the later ones; use .ndjson"
      ]
    }
    guard !members.inOrder.isEmpty else { return [] }
    return named.filter { unseen.contains($0.name) }.map { column in
      "no row has \(column.name); they have \(members.inOrder.prefix(20).joined(separator: ", "))".printable
    }
  }

  func appendHeading(delimiter: UInt8, to bytes: inout [UInt8]) {
    let headings = input.inOrder + (named?.map(\.name) ?? members.inOrder).map(heading)
    guard !headings.isEmpty else { return }
    SheetCell.append(headings: headings, inputCount: input.inOrder.count, delimiter: delimiter, to: &bytes)
  }

  func appendRow(_ element: JSONValue, meta: JSONValue?, delimiter: UInt8, to bytes: inout [UInt8]) {
    let start = bytes.count
    for (index, cell) in (Self.cells(meta ?? .null, input) + cells(element)).enumerated() {
      if index > 0 { bytes.append(delimiter) }
      if index < input.inOrder.count, let text = cell?.string {
        SheetCell.append(raw: Array(text.utf8)[...], delimiter: delimiter, to: &bytes)
      } else if let cell {
        SheetCell.append(cell, delimiter: delimiter, to: &bytes)
      }
    }
    // Write an empty quoted cell, because CSV readers skip empty lines.
    if bytes.count == start { bytes += "\"\"".utf8 }
    bytes += [0x0d, 0x0a]
  }

  func appendLine(_ element: JSONValue, meta: JSONValue?, to bytes: inout [UInt8]) {
    guard keepsInput || named != nil else {
      bytes += Self.row(element).bytes
      return bytes.append(0x0a)
    }
    let line = JSONValue.object { object in
      if keepsInput { meta?.forEachMember { object.member($0.string, $1) } }
      guard let named else { return Self.row(element).forEachMember { object.member(heading($0.string), $1) } }
      for (column, cell) in zip(named, cells(element)) { object.member(heading(column.name), cell ?? .null) }
    }
    bytes += line.bytes + [0x0a]
  }

  /// Prefixes the name if an input column has it too.
  private func heading(_ name: String) -> String { input.indexes[name] == nil ? name : "result.\(name)" }

  private func cells(_ element: JSONValue) -> [JSONValue?] {
    let row = Self.row(element)
    return named?.map { row[$0.name] ?? row.at($0.path) } ?? Self.cells(row, members)
  }

  private static func cells(_ object: JSONValue, _ names: Names) -> [JSONValue?] {
    var cells = [JSONValue?](repeating: nil, count: names.inOrder.count)
    guard !cells.isEmpty else { return [] }
    object.forEachMember { key, value in if let index = names.indexes[key.string] { cells[index] = value } }
    return cells
  }

  private static func row(_ element: JSONValue) -> JSONValue {
    element.kind == .object ? element : .object { $0.member("value", element) }
  }
}
