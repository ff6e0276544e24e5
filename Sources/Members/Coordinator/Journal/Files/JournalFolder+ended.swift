import Batch
import Clockwork
import Loop

/// An ended batch as its folder tells of it.
struct KeptBatch: Sendable {
  var manifest: BatchManifest
  var outcome: BatchOutcome
  var callback: CallbackState?
  /// How long each log is.
  var bytes: [LogID.Kind: Int]
  /// Of it only this is left, for its idempotency key.
  var isGone = false
}

extension JournalFolder {
  typealias Scan = (scanner: RecordScanner, end: Int, bytes: Int)

  /// Nil unless the record of its end is there, which is enough, whatever its other logs have lost.
  func readEnded(_ id: UUIDv7) throws(FileError) -> (batch: KeptBatch, read: Scan)? {
    var ended: (manifest: BatchManifest, outcome: BatchOutcome)?
    var callback: CallbackState?
    var isGone = false
    let read = try scan(LogID(id, .ended)) { _, payload in
      switch JournalRecord(payload) {
      case .ended(let bytes)?: ended = EndedBatch.parse(bytes) ?? ended
      case .called(let bytes)?: callback = CallbackState(bytes) ?? callback
      case .gone?: isGone = true
      default: break
      }
      return true
    }
    guard let ended, let read else { return nil }
    var batch = KeptBatch(
      manifest: ended.manifest, outcome: ended.outcome, callback: callback, bytes: [.ended: read.end], isGone: isGone)
    for kind in [LogID.Kind.tasks, .results] {
      batch.bytes[kind] = try byteCount(of: LogID(id, kind))
    }
    guard !isGone else { return (batch, read) }
    // Without both, a removal by an earlier version may have been broken off.
    guard batch.bytes.count > 1 else { return nil }
    for kind in [LogID.Kind.tasks, .results] where batch.bytes[kind] == nil {
      batch.bytes[kind] = 0
      guard kind == .tasks || ended.outcome.resultCount > 0 else { continue }
      batch.outcome.damage = (batch.outcome.damage.map { "\($0); " } ?? "") + "\(kind.rawValue).log is missing"
    }
    return (batch, read)
  }

  /// Removes all of an ended batch but the record of its end, behind which stands from then on that it is gone: who
  /// repeats its submission is to be told so.
  func empty(_ id: UUIDv7) throws(FileError) {
    let log = LogID(id, .ended)
    var record = RecordWriter()
    JournalRecord.gone.write(into: &record)
    let file = try File(path(of: log), [.writeOnly, .append])
    try file.write(record.bytes[...])
    try file.sync(.data)
    try clearEmptied(id)
  }

  /// What is left of it beside that record; also where a crash came between.
  func clearEmptied(_ id: UUIDv7) throws(FileError) {
    for name in try Directory.names(in: path(of: id)) where name != "ended" {
      try Directory.removeFile("\(path(of: id))/\(name)")
    }
  }
}
