import Batch
import Clockwork

/// The echoes of dispatched tasks. Without it, each result that arrives out of order costs a read of the task log.
///
/// Guarded by: the loop's thread.
final class TaskIDCache {
  private static let entryBytes = 80

  private let limit: Int
  /// By batch and index.
  private var ids: [UUIDv7: [Int: TaskEcho]] = [:]
  private var byteCount = 0

  init(limit: Int = CoordinatorLimits.cachedIDBytes) { self.limit = limit }

  /// As `BatchJournal.readTasks`, and remembers their ids as far as they fit.
  func readTasks<Value: Sendable>(
    _ indexes: [Int], of batch: BatchRecord, make: @escaping @Sendable (JournalTasks) -> Value,
    _ then: @escaping (BatchJournal.Readout<Value>) -> Void
  ) {
    guard batch.hasIDs, byteCount < limit else { return batch.journal.readTasks(indexes, make: make, then) }
    batch.journal.readTasks(indexes, make: { (value: make($0), ids: Self.ids(indexes, in: $0)) }) { [self] read in
      if case .success(let read) = read, batch.outcome == nil {
        var known = ids.removeValue(forKey: batch.id) ?? [:]
        for (index, id) in zip(indexes, read.ids) where byteCount < limit {
          if known.updateValue(id, forKey: index) == nil { byteCount += Self.entryBytes + id.count }
        }
        ids[batch.id] = known
      }
      then(read.map(\.value))
    }
  }

  /// Copies, which do not keep a piece of the log alive.
  static func ids(_ indexes: [Int], in tasks: JournalTasks) -> [TaskEcho] {
    indexes.map { index in
      tasks[index].map { TaskEcho(id: Array($0.id ?? []), meta: Array($0.meta ?? [])) } ?? TaskEcho()
    }
  }

  /// Removes the ids of these tasks. Nil unless all of them were cached.
  func take(_ ends: [TaskEnd], of batch: UUIDv7) -> [TaskEcho]? {
    guard var known = ids.removeValue(forKey: batch) else { return nil }
    var found: [TaskEcho] = []
    found.reserveCapacity(ends.count)
    for end in ends { if let echo = known.removeValue(forKey: end.index) { found.append(echo) } }
    if !known.isEmpty { ids[batch] = known }
    for id in found { byteCount -= Self.entryBytes + id.count }
    return found.count == ends.count ? found : nil
  }

  func forget(_ batch: UUIDv7) {
    for id in (ids.removeValue(forKey: batch) ?? [:]).values { byteCount -= Self.entryBytes + id.count }
  }
}
