/// Tracks which rows of a dashboard table its viewers have received, so that each frame (a periodic update to all
/// viewers) carries only the changed rows. Changes that do not fit in one frame are sent in a later frame.
struct DeltaRows<Key: Hashable> {
  struct Row: Equatable {
    /// A number that stands for the row's status. A row whose status has changed is sent before rows with other
    /// changes.
    let state: Int
    /// The row, encoded as JSON.
    let json: [UInt8]
  }

  private var order: [Key] = []
  private var rows: [Key: Row] = [:]
  /// The version of each row that all viewers have, and the number of the frame that carried it.
  private var sent: [Key: (row: Row, frame: Int)] = [:]
  private var frame = 0

  var all: [[UInt8]] { order.compactMap { rows[$0]?.json } }

  mutating func replace(by new: [(key: Key, row: Row)]) {
    order = new.map(\.key)
    rows = Dictionary(new.map { ($0.key, $0.row) }) { first, _ in first }
  }

  /// Records that all viewers have received all rows.
  mutating func markAllSent() {
    frame += 1
    sent = rows.mapValues { ($0, frame) }
  }

  /// Returns changed rows up to a total of `bytes`, and the keys of removed rows. Records them as sent.
  mutating func takeChanges(upTo bytes: Int) -> (rows: [[UInt8]], gone: [Key]) {
    frame += 1
    let gone = sent.keys.filter { rows[$0] == nil }
    for key in gone { sent[key] = nil }
    let changed = order.filter { sent[$0]?.row != rows[$0] }.map { key in
      (key: key, isUrgent: sent[key]?.row.state != rows[key]?.state, frame: sent[key]?.frame ?? 0)
    }
    var changedRows: [[UInt8]] = []
    var remainingBytes: Int = bytes
    // State changes come first, and then the rows that were sent least recently.
    for change in changed.sorted(by: { $0.isUrgent == $1.isUrgent ? $0.frame < $1.frame : $0.isUrgent }) {
      guard let row = rows[change.key], row.json.count < remainingBytes else { continue }
      remainingBytes -= row.json.count + 1
      changedRows.append(row.json)
      sent[change.key] = (row, frame)
    }
    return (changedRows, gone)
  }
}
