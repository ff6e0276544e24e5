import Batch
import Clockwork
import JSON
import Loop
import Messages

/// `GET /batches/{id}` as JSON.
enum BatchDocument {
  static func bytes(
    of batch: BatchRecord, _ dispatcher: Dispatcher, receipt: TaskReceipt? = nil, isDetailed: Bool = false
  ) -> [UInt8] {
    var writer = JSONWriter()
    write(batch, dispatcher, receipt: receipt, isDetailed: isDetailed, into: &writer)
    return writer.bytes
  }

  /// A batch that is being cancelled runs until its last task has ended.
  static func state(of batch: BatchRecord) -> String {
    batch.outcome.map { $0.progress.isCancelled ? "cancelled" : "done" } ?? "running"
  }

  /// - Parameters:
  ///   - receipt: in the response to a request that brought tasks.
  ///   - isDetailed: whether to search the batch's tasks for what holds it up, which is too costly for a list.
  static func write(
    _ batch: BatchRecord, _ dispatcher: Dispatcher, receipt: TaskReceipt? = nil, isDetailed: Bool = false,
    into writer: inout JSONWriter
  ) {
    let progress = dispatcher.progress(of: batch)
    let counts = progress.counts
    assert(counts.total == batch.total || batch.damage != nil, "\(counts) of a batch of \(batch.total)")
    writer.object {
      $0.member("id", batch.id.text)
      $0.member("name", ifPresent: batch.name)
      $0.member("owner", ifPresent: batch.manifest.owner)
      $0.member("queue", ifPresent: batch.manifest.queue?.name)
      batch.manifest.retry?.write(into: &$0)
      let retries = dispatcher.book.retries.latest(of: batch.manifest)
      if !retries.isEmpty { $0.member("retried_as", retries.map(\.text)) }
      $0.member("state", state(of: batch))
      $0.member("open", batch.isOpen)
      if progress.isPaused, batch.outcome == nil { $0.member("paused", true) }
      if batch.outcome == nil { $0.member("stop_reason", ifPresent: batch.shownStopReason) }
      $0.member("in_doubt", ifPresent: batch.pendingDoubt?.cause.rawValue)
      if !batch.manifest.secretNames.isEmpty { $0.member("secret_names", batch.manifest.secretNames) }
      if batch.outcome == nil { batch.change.write(into: &$0) }
      $0.member("total", batch.total)
      write(counts, into: &$0)
      batch.growth.writeCounts(into: &$0)
      batch.warnings.write(into: &$0)
      batch.responses.write(into: &$0)
      receipt?.write(into: &$0)
      $0.member("retried", progress.retried)
      $0.member("hedged", progress.hedged)
      if let damage = batch.damage {
        $0.member("damaged", true)
        $0.member("damage", damage)
      }
      if let joining = batch.manifest.joining { $0.member("take", joining.sources.map(\.name)) }
      $0.member("results_to", ifPresent: batch.manifest.resultsTo?.name)
      if let missing = batch.feeder?.missing, !missing.isEmpty { $0.member("missing_items", missing) }
      writeWaiting(progress, batch, dispatcher, into: &$0)
      if let cause = batch.failingAttempts(progress, at: dispatcher.loop.now)?.largest {
        $0.object("failing") { cause.writeCause(into: &$0) }
      }
      if isDetailed { AwaitedHost(of: batch, dispatcher)?.write(into: &$0) }
      if isDetailed, batch.outcome == nil { SilentLease.write(of: batch, dispatcher, into: &$0) }
      if isDetailed, counts.waiting > 0 || batch.isOpen { writeFullStorage(dispatcher.book, into: &$0) }
      if batch.outcome == nil { writeTrouble(batch, counts, dispatcher, into: &$0) }
      writeTimes(batch, progress, dispatcher.loop.now, into: &$0)
      $0.object("nodes") { nodes in
        for (name, count) in batch.figures.nodeCounts.sorted(by: { $0.key < $1.key }) { nodes.member(name, count) }
      }
      $0.object("duration_ms") { writeDurations(batch.durations, into: &$0) }
      if let callback = batch.callback {
        $0.member("callback_url", ifPresent: batch.manifest.callbackURL.map(CallbackRules.shown))
        $0.object("callback") { callback.write(into: &$0) }
      }
    }
  }

  /// The parts of a total.
  static func write(_ counts: TaskCounts, into object: inout JSONWriter) {
    object.member("ok", counts.ok)
    object.member("error", counts.error)
    object.member("cancelled", counts.cancelled)
    object.member("unknown", counts.unknown)
    object.member("running", counts.running)
    object.member("queued", counts.waiting)
  }

  /// Of an ended batch whose record the disk does not give now.
  static func unreadable(_ id: UUIDv7) -> [UInt8] {
    // A UUIDv7 begins with its birth: RFC 9562, section 5.7.
    let birth = Timestamp(milliseconds: Int64(id.high >> 16)).rfc3339
    var writer = JSONWriter()
    writer.object {
      $0.member("id", id.text)
      $0.member("state", "done")
      $0.member("open", false)
      for count in ["total", "ok", "error", "cancelled", "unknown", "running", "queued", "retried", "hedged"] {
        $0.member(count, 0)
      }
      $0.member("damaged", true)
      $0.member("damage", "its completion record cannot be read: its counts are unknown")
      $0.member("rate_per_s", 0)
      $0.member("eta_s", 0)
      $0.member("created_at", birth)
      $0.member("finished_at", birth)
      $0.object("nodes") { _ in }
      $0.object("duration_ms") { writeDurations(Histogram(), into: &$0) }
    }
    return writer.bytes
  }

  static func writeDurations(_ durations: Histogram, into writer: inout JSONWriter) {
    for (name, part) in [("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("max", 1.0)] {
      writer.key(name)
      if let value = durations.quantile(part) { writer.double(Double(value) / 1_000) } else { writer.null() }
    }
  }

  private static func writeTrouble(
    _ batch: BatchRecord, _ counts: TaskCounts, _ dispatcher: Dispatcher, into writer: inout JSONWriter
  ) {
    if counts.error + counts.unknown > 0, let cause = batch.errors?.largest {
      writer.object("leading_error") { cause.writeCause(into: &$0) }
    }
    guard let trouble = dispatcher.book.journal.engine.trouble else { return }
    writer.object("journal_error") {
      $0.member("code", trouble.code)
      $0.member("message", trouble.text)
    }
  }

  private static func writeFullStorage(_ book: BatchBook, into writer: inout JSONWriter) {
    guard book.isFull() else { return }
    let largest = book.running.max { $0.journal.account.footprint.stored < $1.journal.account.footprint.stored }
    writer.object("storage_full") {
      StorageUsage(book).write(into: &$0)
      if let pinned = book.queues?.pinnedBytes, pinned > 0 { $0.member("queue_bytes", pinned) }
      $0.member("largest_batch", ifPresent: largest?.id.text)
      $0.member("largest_batch_bytes", ifPresent: largest?.journal.account.footprint.stored)
    }
  }

  private static func writeWaiting(
    _ progress: BatchProgress, _ batch: BatchRecord, _ dispatcher: Dispatcher, into writer: inout JSONWriter
  ) {
    guard let reason = progress.waitingFor else { return }
    writer.member("waiting_for", reason.name)
    if let until = reason.until { writer.member("until", batch.timestamp(of: until).rfc3339) }
    writer.object("waiting") { object in
      for (name, count) in progress.waiting.byName.sorted(by: { $0.key < $1.key }) { object.member(name, count) }
    }
    if progress.waiting.byName["limit"] != nil, let last = dispatcher.machine.scheduler.lastThrottledTask(of: batch.id)
    {
      writer.member("last_in_line", last)
    }
    if let held = dispatcher.fencing.waitDetail ?? dispatcher.fullBecause {
      writer.member("detail", held)
    } else if let refusal = batch.refusal {
      writer.member("detail", refusal)
    } else if let remedy = progress.missingFeature {
      writer.member("detail", remedy)
    } else if progress.needsNewerNode {
      writer.member("detail", "no available node supports an adaptive limit; upgrade one, or set a fixed limit")
    }
    if !progress.missingTaskTypes.isEmpty { writer.member("missing_task_types", progress.missingTaskTypes) }
    if ["task_type", "where"].contains(reason.name) { writeUnreachableNodes(dispatcher, into: &writer) }
  }

  /// The scheduler does not know the task types and tags of such a node, which may be the one that the tasks need.
  private static func writeUnreachableNodes(_ dispatcher: Dispatcher, into writer: inout JSONWriter) {
    let nodes = dispatcher.findings.unreachable.prefix(CoordinatorLimits.nodesListed)
    guard !nodes.isEmpty else { return }
    writer.array("unreachable_nodes") { array in
      for node in nodes {
        array.object {
          $0.member("node", node.name)
          $0.member("cause", node.cause)
        }
      }
    }
  }

  /// Tasks that end each second, and how many seconds it will take; nil where nobody can say.
  static func pace(of batch: BatchRecord, _ progress: BatchProgress, at now: Instant) -> (rate: Double, left: Double?) {
    let rate: Double
    if let outcome = batch.outcome {
      let span = Double(outcome.finishedAt.milliseconds - batch.createdAt.milliseconds) / 1_000
      rate = Double(batch.total) / max(span, 0.001)
    } else {
      rate = batch.rate(at: now)
    }
    let left = progress.counts.waiting + progress.counts.running
    // Under a rate limit, nothing is running for most of the time.
    let isAdvancing = progress.counts.running > 0 || progress.waitingFor == .limit
    let time = left == 0 ? 0 : rate > 0 && isAdvancing ? Double(left) / rate : nil
    return ((rate * 10).rounded() / 10, time.map { ($0 * 10).rounded() / 10 })
  }

  private static func writeTimes(
    _ batch: BatchRecord, _ progress: BatchProgress, _ now: Instant, into writer: inout JSONWriter
  ) {
    let pace = pace(of: batch, progress, at: now)
    writer.member("rate_per_s", pace.rate)
    writer.key("eta_s")
    if let left = pace.left { writer.double(left) } else { writer.null() }
    writer.member("created_at", batch.createdAt.rfc3339)
    writer.key("finished_at")
    if let outcome = batch.outcome { writer.string(outcome.finishedAt.rfc3339) } else { writer.null() }
  }
}
