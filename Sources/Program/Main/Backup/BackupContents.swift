import Batch

/// Verifies a backup (a tar archive of a coordinator's data directory) as it streams through, and counts the batches
/// and pools in it. A pool is a stored collection of input items for tasks.
struct BackupContents {
  /// How many bytes to keep, for display, of the list of directories that an incomplete backup omits.
  private static let maxOmittedListBytes = 1 << 10

  private var reader = BackupReader()
  private(set) var totals = JournalTotals()
  /// The name of the archive member (file) that is being read.
  private var memberName = ""
  /// Reads the first record of a pool's log. That record shows whether the log only holds a queue's dead letters
  /// (failed tasks), in which case the log is not counted as a pool.
  private var poolScanner: RecordScanner?
  /// The number of omitted directories, and the start of their list, which has one name per line.
  private var omitted = (count: 0, lines: [UInt8]())

  /// Consumes the next chunk of the archive, and returns the file names and file data found in it.
  mutating func read(_ chunk: [UInt8]) throws(BackupReader.Failure) -> [BackupReader.Event] {
    let events = try reader.read(chunk[...])
    for event in events {
      switch event {
      case .member(let name):
        memberName = name
        // Each batch has one `tasks.log`, and each pool has one `items.log`.
        if name.hasSuffix("/tasks.log") { totals.batches += 1 }
        if name.hasSuffix("/items.log") { totals.pools += 1 }
        poolScanner = name.hasSuffix("/items.log") ? RecordScanner() : nil
      case .data(let bytes) where memberName == BackupFormat.omittedName:
        omitted.count += bytes.count { $0 == 0x0a }
        omitted.lines += bytes.prefix(Self.maxOmittedListBytes - omitted.lines.count)
      case .data(let bytes): inspectPool(bytes)
      }
    }
    totals.bytes += chunk.count
    return events
  }

  private mutating func inspectPool(_ bytes: ArraySlice<UInt8>) {
    var holdsDeadLetters = false
    let needsMore = poolScanner?.feed(Array(bytes)) { _, payload in
      if case .pool(let json)? = JournalRecord(payload) {
        holdsDeadLetters = PoolManifest(json)?.holdsDeadLetters == true
      }
      // Stop after the first record.
      return false
    }
    if needsMore == false { poolScanner = nil }
    if holdsDeadLetters { totals.pools -= 1 }
  }

  func finish() throws(BackupReader.Failure) { try reader.finish() }

  /// A message that lists the directories missing from the backup, or nil if the backup is complete.
  var omission: String? {
    guard omitted.count > 0 else { return nil }
    let lines = omitted.lines.split(separator: 0x0a, omittingEmptySubsequences: false).dropLast()
    let names = lines.map { Table.printable(String(decoding: $0, as: UTF8.self)) }
    let more = omitted.count > names.count ? ["and \(omitted.count - names.count) more"] : []
    return "the backup is incomplete: the coordinator could not read \((names + more).joined(separator: ", "))"
  }
}
