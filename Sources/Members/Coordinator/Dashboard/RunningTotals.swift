import Batch

/// All batches that have not ended together: where their tasks stand, and what those that wait do so for.
struct RunningTotals {
  private(set) var counts = TaskCounts()
  private(set) var waiting: [String: Int] = [:]

  init(_ dispatcher: Dispatcher) {
    for batch in dispatcher.book.running {
      let progress = dispatcher.progress(of: batch)
      counts.add(progress.counts)
      waiting.merge(progress.waiting.byName, uniquingKeysWith: +)
    }
  }
}
