import Batch
import Clockwork

/// Caches the echo of each dispatched task: its client-supplied `id` and `meta`, which are repeated in its result.
/// Without this cache, each result that arrives out of order would cost a read of the task log.
///
/// Guarded by: the loop's thread.
final class TaskIDCache {
  /// The estimated memory overhead of one entry.
  private static let entryBytes = 80

  /// The maximum size of the cache, in bytes.
  private let limit: Int
  /// The echoes, by batch ID and task index.
  private var ids: [UUIDv7: [Int: TaskEcho]] = [:]
  private var byteCount = 0

  init(limit: Int = CoordinatorLimits.cachedIDBytes) { self.limit = limit }

  /// Reads tasks like `BatchJournal.readTasks`, and caches their echoes while the cache has space.
  func readTasks<Value: Sendable>(
    _ indexes: [Int], of batch: BatchRecord, make: @escaping @Sendable (JournalTasks) -> Value,
    _ then: @escaping (BatchJournal.ReadResult<Value>) -> Void
  ) {
    guard batch.hasIDs, byteCount < limit else { return batch.journal.readTasks(indexes, make: make, then) }
    batch.journal.readTasks(indexes, make: { (value: make($0), ids: Self.ids(indexes, in: $0)) }) { [self] read in
      // Cache nothing if the batch has ended during the read, because no result would remove the entries.
      if case .success(let read) = read, batch.outcome == nil {
        var known = ids.removeValue(forKey: batch.id) ?? [:]
        for (index, id) in zip(indexes, read.ids) where byteCount < limit {
          if known.updateValue(id, forKey: index) == nil { byteCount += Self.entryBytes + id.byteCount }
        }
        ids[batch.id] = known
      }
      then(read.map(\.value))
    }
  }

  /// Returns the echoes of these tasks. The bytes are copied, so that they do not retain the log's buffer.
  static func ids(_ indexes: [Int], in tasks: JournalTasks) -> [TaskEcho] {
    indexes.map { index in
      tasks[index].map { TaskEcho(id: Array($0.id ?? []), meta: Array($0.meta ?? [])) } ?? TaskEcho()
    }
  }

  /// Removes and returns the echoes of these tasks. Returns nil unless all of them were cached.
  func take(_ ends: [TaskEnd], of batch: UUIDv7) -> [TaskEcho]? {
    guard var known = ids.removeValue(forKey: batch) else { return nil }
    var found: [TaskEcho] = []
    found.reserveCapacity(ends.count)
    for end in ends { if let echo = known.removeValue(forKey: end.index) { found.append(echo) } }
    if !known.isEmpty { ids[batch] = known }
    for id in found { byteCount -= Self.entryBytes + id.byteCount }
    return found.count == ends.count ? found : nil
  }

  func forget(_ batch: UUIDv7) {
    for id in (ids.removeValue(forKey: batch) ?? [:]).values { byteCount -= Self.entryBytes + id.byteCount }
  }
}
