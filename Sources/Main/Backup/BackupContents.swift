import Batch

/// Verifies a backup as it passes, and counts what it holds.
struct BackupContents {
  private var reader = BackupReader()
  private(set) var totals = JournalTotals()

  mutating func read(_ piece: [UInt8]) throws(BackupReader.Failure) -> [BackupReader.Event] {
    let events = try reader.read(piece[...])
    for case .member(let name) in events {
      if name.hasSuffix("/tasks.log") { totals.batches += 1 }
      if name.hasSuffix("/items.log") { totals.pools += 1 }
    }
    totals.bytes += piece.count
    return events
  }

  func finish() throws(BackupReader.Failure) { try reader.finish() }
}
