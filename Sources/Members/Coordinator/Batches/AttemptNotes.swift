import Batch

/// Records of a batch's attempts that were not the last attempt of their task. Attempts beyond a fixed limit are not
/// recorded.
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
