import Batch
import Clockwork
import Net

/// The idempotency keys of requests that were lost in a database failover.
///
/// A failover can lose a request that the client already saw accepted, and whose tasks may have run. If the client
/// repeats the request, its key looks unused, and the tasks would run again. This type remembers such keys, so that the
/// repeated request is rejected. Each key is also stored in the journal, as a record with its own ID.
struct LostKeys {
  /// A lost key is stored in the same format as a deleted batch. This text, in the record's `corruptionReport` field,
  /// distinguishes the two.
  static let corruptionMarker = "lost in a database failover"

  /// The number of entries in `records` for each key.
  private var recordCounts: [ScopedKey: Int] = [:]
  /// The stored records of the keys, roughly in the order in which they were lost.
  private var records = FIFO<(id: UUIDv7, key: ScopedKey, lostAt: Int64)>()

  /// - Parameter lostAt: in milliseconds of total coordinator uptime (`CumulativeUptime`).
  mutating func insert(_ key: ScopedKey, record id: UUIDv7, lostAt: Int64) {
    recordCounts[key, default: 0] += 1
    records.append((id, key, lostAt))
  }

  /// Forgets the oldest key if it was lost before `time`, and returns the ID of its record.
  mutating func removeFirst(lostBefore time: Int64) -> UUIDv7? {
    guard let first = records.first, first.lostAt < time else { return nil }
    _ = records.popFirst()
    recordCounts[first.key] = recordCounts[first.key].flatMap { $0 > 1 ? $0 - 1 : nil }
    return first.id
  }

  /// A key that was stored without an owner (`unowned`) matches every client.
  func contains(_ key: ScopedKey) -> Bool { recordCounts[key] ?? recordCounts[key.unowned] != nil }

  /// Throws if the key was lost together with a segment of which only a key log was left.
  func check(_ key: ScopedKey, ofDeletedSegmentIn queue: UUIDv7) throws(Problem) {
    guard !recordCounts.isEmpty else { return }
    for candidate in [key, key.unowned] { try check(ScopedKey(standingFor: candidate.hash(in: .queue(queue)))) }
  }

  /// Throws if the key belongs to a lost request.
  func check(_ key: ScopedKey) throws(Problem) {
    guard !recordCounts.isEmpty, contains(key) else { return }
    throw Problem(
      status: 410, code: "batch_gone", title: "The request with this key was lost in a database failover",
      detail: "A request with this Idempotency-Key was accepted, and its tasks may have run, but the database has lost "
        + "it in a failover or restore. Nothing was run now. Check the target, or the coordinator's `diverged-TIME` "
        + "directory, and send only the missing tasks, with another key.")
  }
}
