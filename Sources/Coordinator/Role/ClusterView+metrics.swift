import Batch
import Clockwork
import Gossip
import Loop
import Net

extension ClusterView {
  private static let reasons = [
    "capacity", "limit", "backoff", "task_type", "where", "node_suspect", "delay", "paused", "dns", "connection",
    "host_down",
  ]

  /// `GET /metrics`.
  func write(into metrics: inout MetricsWriter) {
    let tasks = service.dispatcher.taskTotals
    metrics.gauge("ignareo_batches_running", "Batches that have not ended.", service.dispatcher.runningBatches)
    metrics.gauge("ignareo_batch_tasks", "Tasks of running batches, by state.") {
      $0.sample(tasks.running, ["state": "running"])
      $0.sample(tasks.waiting, ["state": "queued"])
    }
    metrics.gauge("ignareo_batch_tasks_waiting", "Queued tasks of running batches, by what they wait for.") {
      let waiting = RunningTotals(service.dispatcher).waiting
      for reason in Self.reasons { $0.sample(waiting[reason] ?? 0, ["reason": reason]) }
    }
    let results = service.dispatcher.keeper.tally.counts
    metrics.counter("ignareo_results_total", "Tasks that have ended, by how they ended.") {
      $0.sample(results.ok, ["status": "ok"])
      $0.sample(results.error, ["status": "error"])
      $0.sample(results.cancelled, ["status": "cancelled"])
      $0.sample(results.unknown, ["status": "unknown"])
    }
    metrics.histogram(
      "ignareo_dispatch_duration_seconds", "From the choice of a node for some tasks until it has answered."
    ) { $0.sample(service.dispatcher.dispatchTimes) }
    metrics.histogram(
      "ignareo_batch_queue_duration_seconds", "From a task's acceptance to the start of its last attempt."
    ) { $0.sample(service.dispatcher.keeper.tally.waits) }
    metrics.gauge(
      "ignareo_batch_activity_bytes", "Memory for what ended batches show of their last quarter of an hour.",
      service.dispatcher.book.activity.total)
    let engine = service.dispatcher.book.journal.engine
    metrics.histogram(
      "ignareo_journal_commit_duration_seconds", "How long the disk took to make a group of writes durable."
    ) { $0.sample(engine.commitTimes) }
    metrics.gauge("ignareo_standby", "1 while the coordinator is a standby.", 0)
    metrics.gauge("ignareo_journal_failing", "1 while the journal cannot be written.", engine.trouble == nil ? 0 : 1)
    metrics.gauge("ignareo_unready", "Why no new batch is taken: 1 for each reason that holds.") {
      $0.sample(membership.nameConflict == nil ? 0 : 1, ["reason": "name_taken"])
      for trouble in [JournalTrouble.full, .failing("")] {
        $0.sample(engine.trouble?.code == trouble.code ? 1 : 0, ["reason": trouble.code])
      }
      $0.sample(service.isDraining ? 1 : 0, ["reason": "draining"])
      for standing in [Fence.Standing.deposed(node: ""), .twin(node: ""), .stale(node: "")] {
        $0.sample(service.dispatcher.fencing.standing.name == standing.name ? 1 : 0, ["reason": standing.name])
      }
    }
    metrics.gauge("ignareo_journal_pending_bytes", "Bytes that wait for the disk.", engine.pendingBytes)
    let pools = service.pools.totals
    metrics.gauge("ignareo_pools", "Pools of items that are made into tasks.", pools.pools)
    metrics.gauge("ignareo_pool_items", "Items of all pools, by state.") {
      $0.sample(pools.free, ["state": "free"])
      $0.sample(pools.leased, ["state": "leased"])
    }
    metrics.counter(
      "ignareo_hedged_total", "Tasks started a second time while the first attempt still ran.",
      service.dispatcher.hedgedTotal)
    let callbacks = service.callbacks
    metrics.gauge("ignareo_callbacks_pending", "Callbacks that are not delivered yet.", callbacks.pending)
    metrics.counter("ignareo_callbacks_delivered_total", "Callbacks that were answered 2xx.", callbacks.deliveredTotal)
    metrics.counter("ignareo_callbacks_failed_total", "Callbacks that were given up.", callbacks.failedTotal)
    metrics.counter(
      "ignareo_callback_calls_failed_total", "Calls that were not answered 2xx.", callbacks.callsFailedTotal)
    metrics.gauge("ignareo_draining", "1 while no new batch is taken.", service.isDraining ? 1 : 0)
    metrics.gauge("ignareo_connections", "Connections to the API that are open.", service.connectionCount)
    metrics.gauge("ignareo_loop_lag_seconds", "The longest that the loop was away from its work of late.") {
      $0.sample(service.loop.lag.inSeconds, ["loop": "0"])
    }
    metrics.histogram(
      "ignareo_loop_lag_peak_seconds", "The longest that the loop was away from its work, taken each second."
    ) { $0.sample(lags, ["loop": "0"]) }
    ProcessUsage().write(into: &metrics)
    membership.write(into: &metrics)
  }
}
