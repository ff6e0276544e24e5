import Batch

/// The history of a batch's earlier attempts: those that were not the last attempt of their task. Only a fixed number
/// of attempts per batch is recorded.
struct AttemptNotes {
  private var byIndex: [Int: [AttemptNote]] = [:]
  private var count = 0

  mutating func add(_ attempt: AttemptNote, of index: Int) {
    guard count < CoordinatorLimits.maxRecordedAttempts else { return }
    count += 1
    byIndex[index, default: []].append(attempt)
  }

  /// The recorded attempts of the task with this index, oldest first.
  subscript(index: Int) -> [AttemptNote] { byIndex[index] ?? [] }
}
