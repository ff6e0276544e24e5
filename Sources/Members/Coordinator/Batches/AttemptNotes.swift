import Batch

/// The attempts of a batch that were not the last of their task: bounded, the rest is only counted.
struct AttemptNotes {
  private var byIndex: [Int: [AttemptNote]] = [:]
  private var count = 0

  mutating func add(_ attempt: AttemptNote, of index: Int) {
    guard count < CoordinatorLimits.attemptsNoted else { return }
    count += 1
    byIndex[index, default: []].append(attempt)
  }

  /// In the order in which they were made.
  subscript(index: Int) -> [AttemptNote] { byIndex[index] ?? [] }
}
