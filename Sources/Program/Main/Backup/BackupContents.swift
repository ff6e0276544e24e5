import Batch
import JSON

/// Verifies a backup (a tar archive of a coordinator's data directory) as it streams through, and counts the batches
/// and pools in it. A pool is a stored collection of input items for tasks.
struct BackupContents {
  /// How many bytes to keep, for display, of the list of directories that an incomplete backup omits.
  private static let maxOmittedListBytes = 1 << 10

  private var reader = BackupReader()
  private(set) var totals = JournalTotals()
  /// The name of the archive member (file) that is being read.
  private var memberName = ""
  /// Reads the first record of a pool's or a batch's log. That record shows whether the log only holds a queue's dead
  /// letters (failed tasks) or the definition of a schedule, in which case the log is not counted.
  private var scanner: RecordScanner?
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
        scanner = name.hasSuffix("/items.log") || name.hasSuffix("/tasks.log") ? RecordScanner() : nil
      case .data(let bytes) where memberName == BackupFormat.omittedName:
        omitted.count += bytes.count { $0 == 0x0a }
        omitted.lines += bytes.prefix(Self.maxOmittedListBytes - omitted.lines.count)
      case .data(let bytes): inspectFirstRecord(bytes)
      }
    }
    totals.bytes += chunk.count
    return events
  }

  private mutating func inspectFirstRecord(_ bytes: ArraySlice<UInt8>) {
    var first: JournalRecord?
    let needsMore = scanner?.feed(Array(bytes)) { _, payload in
      first = JournalRecord(payload)
      // Stop after the first record.
      return false
    }
    if needsMore == false { scanner = nil }
    switch first {
    case .pool(let json)? where PoolManifest(json)?.isInternal == true: totals.pools -= 1
    case .accepted(_, let json)?:
      if case .definition? = (try? JSONValue.parse(json)).flatMap(BatchManifest.init)?.kind { totals.batches -= 1 }
    default: break
    }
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
