internal import Loop
internal import Net

/// The Prometheus metrics of the pool, which holds all tasks of a node.
extension TaskPool {
  func write(into metrics: inout MetricsWriter) {
    loop.assertCurrent()
    metrics.gauge("ignareo_tasks", "Tasks on this node, by state, including recently finished ones.") {
      for state in TaskStateName.allCases { $0.sample(count(of: state), ["state": state.rawValue]) }
    }
    metrics.gauge("ignareo_task_capacity", "Maximum concurrent tasks; as many more can queue.", capacity)
    metrics.gauge("ignareo_tasks_held_bytes", "Size of unfinished tasks: JSON and parsed flows.", heldBytes)
    metrics.gauge("ignareo_task_values_kept_bytes", "Size of the retained values of finished tasks.", retainedBytes)
    metrics.gauge("ignareo_draining", "1 while this node is draining and accepts no new tasks.", isDraining ? 1 : 0)
    writeCounters(into: &metrics)
    writeHistograms(into: &metrics)
  }

  private func writeCounters(into metrics: inout MetricsWriter) {
    metrics.counter("ignareo_tasks_registered_total", "Tasks accepted, by task type.") {
      for type in counts.types { $0.sample(type.registered, ["task_type": type.name]) }
    }
    metrics.counter("ignareo_tasks_ended_total", "Tasks finished, by task type and outcome.") {
      for type in counts.types {
        for (status, number) in [("ok", type.ok), ("error", type.error), ("cancelled", type.cancelled)] {
          $0.sample(number, ["task_type": type.name, "status": status])
        }
      }
    }
    metrics.counter("ignareo_task_attempts_total", "Task attempts started, by task type.") {
      for type in counts.types { $0.sample(type.attempts, ["task_type": type.name]) }
    }
    metrics.counter("ignareo_task_errors_total", "Tasks failed, by error code.") {
      for code in TaskFailure.Code.allCases { $0.sample(counts.errors[code] ?? 0, ["code": code.rawValue]) }
    }
    metrics.counter(
      "ignareo_shard_tasks_unfit_total", "Shard tasks that could not start on this node, by error code."
    ) {
      for code in TaskFailure.Code.allCases { $0.sample(counts.unfit[code] ?? 0, ["code": code.rawValue]) }
    }
  }

  private func writeHistograms(into metrics: inout MetricsWriter) {
    metrics.histogram(
      "ignareo_task_queue_duration_seconds", "Time from a task's registration to its first attempt."
    ) {
      for type in counts.types { $0.sample(type.queued, ["task_type": type.name]) }
    }
    metrics.histogram("ignareo_task_run_duration_seconds", "Duration of task attempts.") {
      for type in counts.types { $0.sample(type.run, ["task_type": type.name]) }
    }
  }
}
