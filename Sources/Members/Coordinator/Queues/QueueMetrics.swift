import Batch
import Clockwork
import Net

/// Writes the per-queue Prometheus metrics. They come from in-memory counters, so a scrape does not read the journal.
///
/// Guarded by: the loop's thread.
struct QueueMetrics {
  private let sortedQueues: [QueueRecord]
  private let dispatcher: Dispatcher

  init(_ queues: QueueRegistry, _ dispatcher: Dispatcher) {
    sortedQueues = queues.sortedByName
    self.dispatcher = dispatcher
  }

  func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_queue_tasks", "Unfinished tasks, by queue and state.") {
      for queue in sortedQueues {
        let counts = queue.unfinished.reduce(into: TaskCounts()) { $0.add(dispatcher.progress(of: $1).counts) }
        $0.sample(counts.waiting, ["queue": queue.name, "state": "queued"])
        $0.sample(counts.running, ["queue": queue.name, "state": "running"])
      }
      if sortedQueues.isEmpty { $0.sample(0, [:]) }
    }
    metrics.gauge(
      "ignareo_queue_oldest_task_seconds", "Age of the oldest task that waits for its first attempt and had no delay."
    ) {
      for queue in sortedQueues { $0.sample(queue.longestWait.inSeconds, ["queue": queue.name]) }
      if sortedQueues.isEmpty { $0.sample(0, [:]) }
    }
    metrics.gauge("ignareo_queue_unacknowledged_bytes", "Size of the segments that a queue holds for its consumers.") {
      sample({ $0.unacknowledgedBytes ?? 0 }, into: &$0)
    }
    metrics.counter("ignareo_queue_refusals_total", "Additions refused for lack of space, segments or key budget.") {
      sample(\.backpressure.refusals, into: &$0)
    }
    metrics.gauge("ignareo_queue_dead_letters", "Failed tasks that were neither retried nor discarded, by queue.") {
      sample(\.deadLetterCount, into: &$0)
    }
    metrics.counter("ignareo_queue_dead_letters_dropped_total", "Dead letters that were lost, by queue.") {
      sample(\.deadLetters.dropped, into: &$0)
    }
  }

  private func sample(_ value: (QueueRecord) -> Int, into samples: inout MetricsWriter.Samples) {
    for queue in sortedQueues { samples.sample(value(queue), ["queue": queue.name]) }
    // Always emit a sample, because a Prometheus sum over no series has no value.
    if sortedQueues.isEmpty { samples.sample(0, [:]) }
  }
}
