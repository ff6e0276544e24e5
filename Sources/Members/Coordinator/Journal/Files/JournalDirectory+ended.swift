import Batch
import Clockwork
import Loop

/// An ended batch, as read from its directory in the journal.
struct StoredEndedBatch: Sendable {
  var manifest: BatchManifest
  var outcome: BatchOutcome
  /// The delivery state of the batch's webhook, if any was recorded.
  var callback: CallbackState?
  /// The length of each log, in bytes.
  var bytes: [LogID.Kind: Int]
  /// Whether the batch was deleted. Only its `ended` log remains, to preserve its idempotency key.
  var isDeleted = false
  /// Whether all results were sent to clients.
  var isRead = false
}

/// Reading and deleting ended batches. When a batch ends, its manifest and outcome are written to a small log named
/// `ended`, in the same directory as its task log and result log.
extension JournalDirectory {
  /// The result of reading a log: the scanner, the offset at which the last record ends, and the file's length.
  typealias Scan = (scanner: RecordScanner, end: Int, bytes: Int)

  /// Reads an ended batch. Returns nil if the `ended` log has no end record, or if both other logs are missing without
  /// a `gone` record (the deletion marker). Corruption in the other logs does not affect the result.
  func readEnded(_ id: UUIDv7) throws(FileError) -> (batch: StoredEndedBatch, read: Scan)? {
    var ended: (manifest: BatchManifest, outcome: BatchOutcome)?
    var callback: CallbackState?
    var isDeleted = false
    var isRead = false
    let read = try scan(LogID(id, .ended)) { _, payload in
      switch JournalRecord(payload) {
      case .ended(let bytes)?: ended = EndedBatch.parse(bytes) ?? ended
      case .called(let bytes)?: callback = CallbackState(bytes) ?? callback
      case .gone?: isDeleted = true
      case .read?: isRead = true
      default: break
      }
      return true
    }
    guard let ended, let read else { return nil }
    var batch = StoredEndedBatch(
      manifest: ended.manifest, outcome: ended.outcome, callback: callback, bytes: [.ended: read.end],
      isDeleted: isDeleted, isRead: isRead)
    for kind in [LogID.Kind.tasks, .results] {
      batch.bytes[kind] = try byteCount(of: LogID(id, kind))
    }
    guard !isDeleted else { return (batch, read) }
    // `bytes` has only the `ended` entry if both other logs are missing. An older release may then have been
    // interrupted while it removed the batch.
    guard batch.bytes.count > 1 else { return nil }
    // Report a missing log as corruption, except for the results log of a batch that has no results.
    for kind in [LogID.Kind.tasks, .results] where batch.bytes[kind] == nil {
      batch.bytes[kind] = 0
      guard kind == .tasks || ended.outcome.resultCount > 0 else { continue }
      batch.outcome.corruptionReport =
        (batch.outcome.corruptionReport.map { "\($0); " } ?? "") + "\(kind.rawValue).log is missing"
    }
    return (batch, read)
  }

  /// Deletes all of an ended batch's files except the `ended` log, and appends a `gone` record to that log. A client
  /// that repeats the submission then learns that the batch was deleted.
  func deleteLeavingEndedLog(_ id: UUIDv7) throws(FileError) {
    let log = LogID(id, .ended)
    var record = RecordWriter()
    JournalRecord.gone.write(into: &record)
    let file = try File(path(of: log), [.writeOnly, .append])
    try file.write(record.bytes[...])
    try file.sync(.data)
    try removeAllButEndedLog(id)
  }

  /// Deletes every file of the batch except the `ended` log. Also called at startup, in case a crash interrupted the
  /// deletion.
  func removeAllButEndedLog(_ id: UUIDv7) throws(FileError) {
    for name in try Directory.names(in: path(of: id)) where name != "ended" {
      try Directory.removeFile("\(path(of: id))/\(name)")
    }
  }
}
