import Batch
import Net

extension Dispatcher {
  /// Bounds the number of time series.
  private static let backlogTypes = 100

  func writeBacklog(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_backlog_tasks", "Unfinished tasks, by task type and state.") {
      // Restored batches are not counted yet, and a zero would make an autoscaler remove nodes.
      guard machine.takeover.count == 0 else { return }
      for (type, tasks) in machine.scheduler.backlog(ofAtMost: Self.backlogTypes) {
        $0.sample(tasks.runnable, ["task_type": type, "state": "runnable"])
        $0.sample(tasks.blocked, ["task_type": type, "state": "blocked"])
        $0.sample(tasks.dispatched, ["task_type": type, "state": "dispatched"])
      }
    }
  }
}
