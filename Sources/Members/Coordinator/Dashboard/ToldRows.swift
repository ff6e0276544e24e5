/// Rows of which viewers are told what has changed, as much of it as a frame holds: the rest has its turn in the next.
struct ToldRows<Key: Hashable> {
  struct Row: Equatable {
    /// Who has another one than before is told of first.
    let state: Int
    /// As JSON.
    let json: [UInt8]
  }

  private var order: [Key] = []
  private var rows: [Key: Row] = [:]
  /// What all viewers know, and in which frame they were told.
  private var told: [Key: (row: Row, frame: Int)] = [:]
  private var frame = 0

  var all: [[UInt8]] { order.compactMap { rows[$0]?.json } }

  mutating func replace(by new: [(key: Key, row: Row)]) {
    order = new.map(\.key)
    rows = Dictionary(new.map { ($0.key, $0.row) }) { first, _ in first }
  }

  /// All viewers have got all rows.
  mutating func noteAllTold() {
    frame += 1
    told = rows.mapValues { ($0, frame) }
  }

  /// What viewers do not know yet, so many bytes of it, and the keys of rows that are no more.
  mutating func takeChanges(upTo bytes: Int) -> (rows: [[UInt8]], gone: [Key]) {
    frame += 1
    let gone = told.keys.filter { rows[$0] == nil }
    for key in gone { told[key] = nil }
    let changed = order.filter { told[$0]?.row != rows[$0] }.map { key in
      (key: key, isUrgent: told[key]?.row.state != rows[key]?.state, frame: told[key]?.frame ?? 0)
    }
    var (taken, left): ([[UInt8]], Int) = ([], bytes)
    // Those that were told longest ago come first.
    for change in changed.sorted(by: { $0.isUrgent == $1.isUrgent ? $0.frame < $1.frame : $0.isUrgent }) {
      guard let row = rows[change.key], row.json.count < left else { continue }
      left -= row.json.count + 1
      taken.append(row.json)
      told[change.key] = (row, frame)
    }
    return (taken, gone)
  }
}
