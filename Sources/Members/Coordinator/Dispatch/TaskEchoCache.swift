import Batch
import Clockwork

/// Caches the echo of each dispatched task: its client-supplied `id` and `meta`, which are repeated in its result.
/// Without this cache, each result that arrives out of order would cost a read of the task log.
///
/// Guarded by: the loop's thread.
final class TaskEchoCache {
  /// The estimated memory overhead of one entry.
  private static let entryBytes = 80

  /// The maximum size of the cache, in bytes.
  private let maxBytes: Int
  /// The echoes, by batch ID and task index.
  private var echoes: [UUIDv7: [Int: TaskEcho]] = [:]
  private var byteCount = 0

  init(maxBytes: Int = CoordinatorLimits.cachedIDBytes) { self.maxBytes = maxBytes }

  /// Reads tasks like `BatchJournal.readTasks`, and caches their echoes while the cache has space.
  func readTasks<Value: Sendable>(
    _ indexes: [Int], of batch: BatchRecord, make: @escaping @Sendable (JournalTasks) -> Value,
    _ then: @escaping (BatchJournal.ReadResult<Value>) -> Void
  ) {
    guard batch.hasIDs, byteCount < maxBytes else { return batch.journal.readTasks(indexes, make: make, then) }
    batch.journal.readTasks(indexes, make: { (value: make($0), ids: Self.echoes(indexes, in: $0)) }) { [self] read in
      // Cache nothing if the batch has ended during the read, because no result would remove the entries.
      if case .success(let read) = read, batch.outcome == nil {
        var cached = echoes.removeValue(forKey: batch.id) ?? [:]
        for (index, echo) in zip(indexes, read.ids) where byteCount < maxBytes {
          if cached.updateValue(echo, forKey: index) == nil { byteCount += Self.entryBytes + echo.byteCount }
        }
        echoes[batch.id] = cached
      }
      then(read.map(\.value))
    }
  }

  /// Returns the echoes of these tasks. The bytes are copied, so that they do not retain the log's buffer.
  static func echoes(_ indexes: [Int], in tasks: JournalTasks) -> [TaskEcho] {
    indexes.map { index in
      tasks[index].map { TaskEcho(id: Array($0.id ?? []), meta: Array($0.meta ?? [])) } ?? TaskEcho()
    }
  }

  /// Removes and returns the echoes of these tasks. Returns nil unless all of them were cached.
  func remove(_ results: [TaskEnd], of batch: UUIDv7) -> [TaskEcho]? {
    guard var cached = echoes.removeValue(forKey: batch) else { return nil }
    var found: [TaskEcho] = []
    found.reserveCapacity(results.count)
    for result in results { if let echo = cached.removeValue(forKey: result.index) { found.append(echo) } }
    if !cached.isEmpty { echoes[batch] = cached }
    for echo in found { byteCount -= Self.entryBytes + echo.byteCount }
    return found.count == results.count ? found : nil
  }

  func forget(_ batch: UUIDv7) {
    for echo in (echoes.removeValue(forKey: batch) ?? [:]).values { byteCount -= Self.entryBytes + echo.byteCount }
  }
}
