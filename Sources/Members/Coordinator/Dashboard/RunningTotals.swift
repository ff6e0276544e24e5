import Batch

/// Task counts summed over all batches that have not ended.
struct RunningTotals {
  private(set) var counts = TaskCounts()
  /// The number of waiting tasks, by the reason for the wait.
  private(set) var waiting: [String: Int] = [:]

  init(of batches: some Sequence<BatchRecord>, _ dispatcher: Dispatcher) {
    for batch in batches {
      let progress = dispatcher.progress(of: batch)
      counts.add(progress.counts)
      waiting.merge(progress.waiting.byName, uniquingKeysWith: +)
    }
  }
}
