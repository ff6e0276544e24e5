import JSON
import Messages

/// Hashes the content of an input row, so that a rerun of a job (a resumable run of the command-line client) can
/// recognize the rows that it has already sent. The hash is the sum over the non-empty cells, each mixed with a seed
/// derived from its column's name. Reordering named columns or adding an empty one therefore changes nothing.
///
/// Jobs store these digests, so changing the algorithm would make them send their rows again.
struct RowDigest: Equatable, Sendable {
  /// The seed of each column, in column order.
  private let seeds: [UInt64]

  /// A lone column's name is ignored, because the same file is read as a list or as a table depending on the template.
  init(columns: [String]) {
    let names = Columns(headings: columns.count > 1 ? columns.map { $0.lowercased() } : [""], hasHeaderRow: true)
    seeds = names.uniqueNames(count: names.headings.count).map { Self.seed($0.utf8) }
  }

  /// Returns the digest of the row's exact content. `OnceKey` wraps a 64-bit hash that is used for deduplication, and
  /// `TaskKey` serves here only as a stable hash function.
  func exact(_ row: borrowing TableRow) -> OnceKey {
    var sum: UInt64 = 0
    forEachCell(of: row) { cell, seed in sum &+= TaskKey.mix(seed ^ TaskKey(cell).hash) }
    return OnceKey(hash: sum)
  }

  /// Returns a digest that ignores how numbers and dates are formatted. `order` accumulates whether the file's dates
  /// put the day or the month first.
  func normalized(_ row: borrowing TableRow, _ order: inout DateOrder) -> NormalizedRow {
    var normalized = NormalizedRow()
    forEachCell(of: row) { normalized.add($0, seed: $1, order: &order) }
    return normalized
  }

  func normalized(_ row: JSONValue, _ order: inout DateOrder) -> NormalizedRow {
    var normalized = NormalizedRow()
    let cells =
      row.members?.map { ($0.value, Self.seed($0.key.string.utf8)) }
      ?? row.elements?.enumerated().map { ($1, Self.seed("\($0 + 1)".utf8)) } ?? [(row, seeds[0])]
    for (cell, seed) in cells where !cell.isNull {
      normalized.add(cell.string.map { ArraySlice($0.utf8) } ?? cell.bytes, seed: seed, order: &order)
    }
    return normalized
  }

  /// Returns the normalized digest of a task, treating its scalars at any depth as cells.
  static func normalized(task: JSONValue, _ order: inout DateOrder) -> NormalizedRow {
    var normalized = NormalizedRow()
    func add(_ value: JSONValue, path: UInt64) {
      func inner(_ name: String) -> UInt64 { TaskKey.mix(path ^ seed(name.utf8)) }
      switch value.kind {
      case .object: for (key, member) in value.members ?? [] { add(member, path: inner(key.string)) }
      case .array: for (index, element) in (value.elements ?? []).enumerated() { add(element, path: inner("\(index)")) }
      case .string, .number, .bool:
        normalized.add(value.string.map { ArraySlice($0.utf8) } ?? value.bytes, seed: path, order: &order)
      case .null: break
      }
    }
    add(task, path: 0)
    return normalized
  }

  /// Calls `body` for each non-empty cell. A cell beyond the last heading is named by its column number.
  private func forEachCell(of row: borrowing TableRow, _ body: (ArraySlice<UInt8>, _ seed: UInt64) -> Void) {
    for index in 0..<row.count {
      let cell = FormulaEscape.removed(from: Whitespace.trimmed(row[index]))
      if !cell.isEmpty { body(cell, index < seeds.count ? seeds[index] : Self.seed("\(index + 1)".utf8)) }
    }
  }

  /// Returns the digest of a JSON row's exact content. A scalar is treated as the cell of the first column.
  func exact(_ row: JSONValue) -> OnceKey {
    let hash = Self.hash(row)
    return OnceKey(hash: row.kind == .object || row.kind == .array ? hash : TaskKey.mix(seeds[0] ^ hash))
  }

  private static func hash(_ value: JSONValue) -> UInt64 {
    var sum: UInt64 = 0
    var count: Int = 0
    func add(_ cell: JSONValue, seed: UInt64) {
      if !cell.isNull, !cell.isString("") { sum &+= TaskKey.mix(seed ^ hash(cell)) }
    }
    switch value.kind {
    case .object: value.forEachMember { add($1, seed: $0.hasEscape ? seed($0.string.utf8) : seed($0.raw)) }
    case .array:
      value.forEachElement { element in
        count += 1
        add(element, seed: seed("\(count)".utf8))
      }
    case .string where value.bytes.contains(UInt8(ascii: "\\")): return TaskKey((value.string ?? "").utf8).hash
    case .string: return TaskKey(value.bytes.dropFirst().dropLast()).hash
    case .number, .bool, .null: return TaskKey(value.bytes).hash
    }
    return sum
  }

  /// A name is mixed once more than a cell, so that swapping a name and its cell changes the digest.
  private static func seed(_ name: some Sequence<UInt8>) -> UInt64 { TaskKey.mix(TaskKey(name).hash) }
}
