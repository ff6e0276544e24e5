import Batch

/// All batches that have not ended together: where their tasks stand, and what those that wait do so for.
struct RunningTotals {
  private(set) var counts = TaskCounts()
  private(set) var waiting: [String: Int] = [:]

  init(of batches: some Sequence<BatchRecord>, _ dispatcher: Dispatcher) {
    for batch in batches {
      let progress = dispatcher.progress(of: batch)
      counts.add(progress.counts)
      waiting.merge(progress.waiting.byName, uniquingKeysWith: +)
    }
  }
}
