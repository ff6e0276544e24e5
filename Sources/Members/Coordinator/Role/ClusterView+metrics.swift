import Batch
import Clockwork
import Gossip
import Loop
import Messages
import Net

/// The coordinator's Prometheus metrics.
extension ClusterView {
  /// The maximum number of task types in the backlog metric, which bounds the number of time series.
  private static let maxBacklogTypes = 100
  private static let waitReasons = [
    "capacity", "limit", "backoff", "task_type", "where", "node_suspect", "delay", "paused", "dns", "connection",
    "host_down",
  ]

  /// Writes the response body of `GET /metrics`.
  func write(into metrics: inout MetricsWriter) {
    let tasks = service.dispatcher.taskTotals
    metrics.gauge("ignareo_batches_running", "Batches that are running.", service.dispatcher.runningBatches)
    metrics.gauge("ignareo_batch_tasks", "Tasks of running batches, by state.") {
      $0.sample(tasks.running, ["state": "running"])
      $0.sample(tasks.waiting, ["state": "queued"])
    }
    metrics.gauge("ignareo_batch_tasks_waiting", "Queued tasks of running batches, by wait reason.") {
      let waiting = RunningTotals(of: service.registry.running, service.dispatcher).waiting
      for reason in Self.waitReasons { $0.sample(waiting[reason] ?? 0, ["reason": reason]) }
    }
    writeBacklog(into: &metrics)
    writeNodes(into: &metrics)
    let results = service.keeper.tally.counts
    metrics.counter("ignareo_results_total", "Finished tasks, by status.") {
      $0.sample(results.ok, ["status": "ok"])
      $0.sample(results.error, ["status": "error"])
      $0.sample(results.cancelled, ["status": "cancelled"])
      $0.sample(results.unknown, ["status": "unknown"])
    }
    metrics.histogram(
      "ignareo_dispatch_duration_seconds", "Time from choosing a node for a shard until it responds."
    ) { $0.sample(service.transport.dispatchTimes) }
    metrics.histogram(
      "ignareo_batch_queue_duration_seconds", "Time from a task's acceptance to the start of its last attempt."
    ) { $0.sample(service.keeper.tally.waits) }
    metrics.gauge(
      "ignareo_batch_activity_bytes", "Memory used by the activity history (last 15 minutes) of finished batches.",
      service.registry.activity.total)
    let engine = service.journal.engine
    metrics.histogram(
      "ignareo_journal_commit_duration_seconds", "Time to make a group of journal writes durable."
    ) { $0.sample(engine.commitTimes) }
    groupMetrics.write(isActive: true, into: &metrics)
    metrics.gauge("ignareo_journal_failing", "1 while the journal cannot be written.", engine.failure == nil ? 0 : 1)
    metrics.gauge("ignareo_unready", "Why new batches are rejected: 1 for each reason that applies.") {
      $0.sample(membership.nameConflict == nil ? 0 : 1, ["reason": "name_taken"])
      // The associated values here and below are placeholders, because only `code` and `name` are used.
      for failure in [JournalFailure.full, .failing("")] {
        $0.sample(engine.failure?.code == failure.code ? 1 : 0, ["reason": failure.code])
      }
      $0.sample(service.retention.refusesBatches() ? 1 : 0, ["reason": "full"])
      $0.sample(service.isDraining ? 1 : 0, ["reason": "draining"])
      // The states in which another coordinator is, or may be, in charge.
      for standing in [Fence.Standing.deposed(node: ""), .twin(node: ""), .stale(node: "")] {
        $0.sample(service.fencing.standing.name == standing.name ? 1 : 0, ["reason": standing.name])
      }
    }
    metrics.gauge("ignareo_journal_pending_bytes", "Journal bytes not yet on disk.", engine.pendingBytes)
    service.retention.usage.write(into: &metrics)
    writePools(into: &metrics)
    metrics.counter(
      "ignareo_hedged_total", "Tasks started a second time while the first attempt still ran.",
      service.dispatcher.hedgedTotal)
    service.problems.write(into: &metrics)
    QueueMetrics(service.queues, service.dispatcher).write(into: &metrics)
    writeCallbacks(into: &metrics)
    metrics.gauge("ignareo_draining", "1 while the coordinator is draining.", service.isDraining ? 1 : 0)
    metrics.gauge("ignareo_connections", "Open API connections.", service.connectionCount)
    metrics.gauge("ignareo_loop_lag_seconds", "Maximum recent event loop lag.") {
      $0.sample(service.loop.lag.inSeconds, ["loop": "0"])
    }
    metrics.histogram(
      "ignareo_loop_lag_peak_seconds", "Maximum event loop lag, sampled each second."
    ) { $0.sample(lags, ["loop": "0"]) }
    ProcessUsage().write(into: &metrics)
    resources.write(into: &metrics)
    membership.write(into: &metrics)
  }

  private func writeBacklog(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_backlog_tasks", "Unfinished tasks, by task type and state.") {
      // Emit nothing while batches are being restored. Their tasks are not counted yet, and a zero would make an
      // autoscaler remove nodes.
      guard service.dispatcher.recoveringBatches == 0 else { return }
      for (type, tasks) in service.dispatcher.scheduler.backlog(maxTypes: Self.maxBacklogTypes) {
        $0.sample(tasks.runnable, ["task_type": type, "state": "runnable"])
        $0.sample(tasks.blocked, ["task_type": type, "state": "blocked"])
        $0.sample(tasks.dispatched, ["task_type": type, "state": "dispatched"])
      }
    }
  }

  private func writeNodes(into metrics: inout MetricsWriter) {
    metrics.gauge(
      "ignareo_nodes_unreachable", "Nodes that gossip, but whose HTTP API does not respond.",
      service.nodes.findings.unreachable.count)
    let ejected = service.dispatcher.scheduler.ejectedNodes
    metrics.gauge("ignareo_nodes_ejected", "Nodes that cannot connect while their peers can, by name and error code.") {
      for node in ejected { $0.sample(1, ["node": node.name, "cause": node.code.rawValue]) }
      // Always emit a sample, because a Prometheus sum over no series has no value.
      if ejected.isEmpty { $0.sample(0, [:]) }
    }
  }

  private func writePools(into metrics: inout MetricsWriter) {
    let pools = service.pools.totals
    metrics.gauge("ignareo_pools", "Number of item pools.", pools.pools)
    metrics.gauge("ignareo_pool_items", "Items of all pools, by state.") {
      $0.sample(pools.free, ["state": "free"])
      $0.sample(pools.leased, ["state": "leased"])
    }
  }

  private func writeCallbacks(into metrics: inout MetricsWriter) {
    let callbacks = service.callbacks
    metrics.gauge("ignareo_callbacks_pending", "Callbacks awaiting delivery.", callbacks.pending)
    metrics.counter("ignareo_callbacks_delivered_total", "Callbacks that got a 2xx response.", callbacks.deliveredTotal)
    metrics.counter("ignareo_callbacks_failed_total", "Callbacks that failed permanently.", callbacks.failedTotal)
    metrics.counter(
      "ignareo_callback_calls_failed_total", "Callback attempts without a 2xx response.", callbacks.callsFailedTotal)
  }
}
