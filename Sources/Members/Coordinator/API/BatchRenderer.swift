import Batch
import Clockwork
import JSON
import Loop
import Messages

/// Writes a batch's JSON status, as `GET /batches/{id}` returns it.
///
/// A key is a host or custom string whose tasks share a rate limit. A lease is a node's right to run tasks of a key,
/// and a silent lease is one held by an unresponsive node. `Fencing` holds tasks back while another coordinator may
/// still be using the nodes.
///
/// Guarded by: the loop's thread.
final class BatchRenderer {
  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let retries: RetryRegistry
  private let queues: QueueRegistry
  private let journal: Journal
  private let nodes: NodeRegistry
  private let fencing: Fencing
  private let leases: LeaseBroker
  private let keyNames: KeyNames
  private let loop: EventLoop

  init(
    dispatcher: Dispatcher, registry: BatchRegistry, retention: BatchRetention, retries: RetryRegistry,
    queues: QueueRegistry, journal: Journal, nodes: NodeRegistry, fencing: Fencing, leases: LeaseBroker,
    keyNames: KeyNames, loop: EventLoop
  ) {
    self.dispatcher = dispatcher
    self.registry = registry
    self.retention = retention
    self.retries = retries
    self.queues = queues
    self.journal = journal
    self.nodes = nodes
    self.fencing = fencing
    self.leases = leases
    self.keyNames = keyNames
    self.loop = loop
  }

  func bytes(
    of batch: BatchRecord, receipt: TaskReceipt? = nil, isDetailed: Bool = false
  ) -> [UInt8] {
    var writer = JSONWriter()
    writer.bytes.reserveCapacity(768)
    write(batch, receipt: receipt, isDetailed: isDetailed, into: &writer)
    return writer.bytes
  }

  /// Writes the status as one JSON object.
  ///
  /// - Parameters:
  ///   - receipt: the indexes assigned to newly added tasks, for the response to the request that added them.
  ///   - isDetailed: whether to search the batch's tasks for the cause of a delay, which is too costly for a listing.
  func write(
    _ batch: BatchRecord, receipt: TaskReceipt? = nil, isDetailed: Bool = false,
    into writer: inout JSONWriter
  ) {
    let progress = dispatcher.progress(of: batch)
    let counts = progress.counts
    assert(counts.total == batch.total || batch.corruption != nil, "\(counts) of a batch of \(batch.total)")
    writer.object {
      $0.member("id", batch.id.text)
      $0.member("name", ifPresent: batch.name)
      $0.member("owner", ifPresent: batch.manifest.owner)
      $0.member("queue", ifPresent: batch.manifest.kind.membership?.name)
      $0.member("schedule", ifPresent: batch.manifest.scheduleName)
      $0.member("tick", ifPresent: IdempotencyKey(batch.manifest)?.run?.tick.rfc3339)
      batch.manifest.retry?.write(into: &$0)
      let retries = retries.latest(of: batch.manifest)
      if !retries.isEmpty { $0.member("retried_as", retries.map(\.text)) }
      $0.member("state", BatchDocument.state(of: batch))
      $0.member("open", batch.isOpen)
      if progress.isPaused, batch.outcome == nil, !batch.awaitsStopReason { $0.member("paused", true) }
      if batch.outcome == nil { $0.member("stop_reason", ifPresent: batch.shownStopReason) }
      // The batch is paused because another coordinator may already have run some of its tasks.
      $0.member("in_doubt", ifPresent: batch.pendingDoubt?.cause.rawValue)
      if !batch.manifest.secretNames.isEmpty { $0.member("secret_names", batch.manifest.secretNames) }
      if batch.outcome == nil { batch.change.write(into: &$0) }
      $0.member("total", batch.total)
      BatchDocument.write(counts, into: &$0)
      // The counts of child tasks, which are tasks that finished tasks added to the batch.
      batch.growth.writeCounts(into: &$0)
      batch.warnings.write(into: &$0)
      batch.responses.write(into: &$0)
      receipt?.write(into: &$0)
      $0.member("retried", progress.retried)
      $0.member("hedged", progress.hedged)
      if let corruption = batch.corruption {
        $0.member("damaged", true)
        $0.member("damage", corruption)
      }
      // Pools are named collections of input items. A batch can take its inputs from pools and send its results to one.
      if let poolJoin = batch.manifest.poolJoin { $0.member("take", poolJoin.sources.map(\.name)) }
      $0.member("results_to", ifPresent: batch.manifest.resultsTo?.name)
      if let missing = batch.feeder?.emptyPoolNames, !missing.isEmpty { $0.member("missing_items", missing) }
      writeWaiting(progress, batch, into: &$0)
      // The most frequent cause of failure among the tasks that are still being retried.
      if let cause = batch.failingAttempts(progress, at: loop.now)?.largest {
        $0.object("failing") { cause.writeCause(into: &$0) }
      }
      if isDetailed { AwaitedHost(of: batch, dispatcher, keyNames, at: loop.now)?.write(into: &$0) }
      if isDetailed, batch.outcome == nil { writeSilentLease(of: batch, into: &$0) }
      if isDetailed { dispatcher.query { $0.silentNode(of: batch.id) }?.write(at: loop.now, into: &$0) }
      if isDetailed, counts.waiting > 0 || batch.isOpen { writeFullStorage(into: &$0) }
      if batch.outcome == nil { writeErrors(batch, counts, into: &$0) }
      writeTimes(batch, progress, loop.now, into: &$0)
      $0.object("nodes") { nodes in
        for (name, count) in batch.statistics.nodeCounts.sorted(by: { $0.key < $1.key }) { nodes.member(name, count) }
      }
      $0.object("duration_ms") { BatchDocument.writeDurations(batch.durations, into: &$0) }
      if let callback = batch.callback {
        $0.member("callback_url", ifPresent: batch.manifest.callbackURL.map(CallbackRules.redacted))
        $0.object("callback") { callback.write(into: &$0) }
      }
    }
  }

  /// Writes the most frequent cause among the batch's failed tasks, and the journal's current failure, if any.
  private func writeErrors(
    _ batch: BatchRecord, _ counts: TaskCounts, into writer: inout JSONWriter
  ) {
    if counts.error + counts.unknown > 0, let cause = batch.errors?.largest {
      writer.object("leading_error") { cause.writeCause(into: &$0) }
    }
    guard let failure = journal.engine.failure else { return }
    writer.object("journal_error") {
      $0.member("code", failure.code)
      $0.member("message", failure.text)
    }
  }

  /// If the storage limit is reached, writes what occupies the space.
  private func writeFullStorage(into writer: inout JSONWriter) {
    guard retention.isFull() else { return }
    let largest = registry.running.max { $0.journal.account.footprint.stored < $1.journal.account.footprint.stored }
    writer.object("storage_full") {
      retention.usage.write(into: &$0)
      // The bytes of ended batches that belong to queues and that automatic cleanup may not delete.
      if case let pinned = queues.pinnedBytes, pinned > 0 { $0.member("queue_bytes", pinned) }
      if case let advice = retention.advice, !advice.isEmpty { $0.member("advice", advice) }
      $0.member("largest_batch", ifPresent: largest?.id.text)
      $0.member("largest_batch_bytes", ifPresent: largest?.journal.account.footprint.stored)
    }
  }

  /// If tasks are waiting, writes the main reason, the number of tasks for each reason, and hints about the cause.
  private func writeWaiting(
    _ progress: BatchProgress, _ batch: BatchRecord, into writer: inout JSONWriter
  ) {
    guard let reason = progress.waitingFor else { return }
    writer.member("waiting_for", reason.name)
    if let until = reason.until { writer.member("until", batch.timestamp(of: until).rfc3339) }
    writer.object("waiting") { object in
      for (name, count) in progress.waiting.byName.sorted(by: { $0.key < $1.key }) { object.member(name, count) }
    }
    // `last_in_line` is the index of the task at the end of a long queue of tasks that wait for a limit.
    if progress.waiting.byName["limit"] != nil, let lastThrottled = dispatcher.scheduler.lastThrottledTask(of: batch.id)
    {
      writer.member("last_in_line", lastThrottled)
    }
    // `detail` explains the wait with the first cause that applies: the coordinator is holding back all tasks, the
    // node that the tasks need may be one of another release, the latest shard failed, or the nodes lack a store.
    let lacksNode = ["task_type", "where"].contains(reason.name)
    if let holdReason = fencing.waitDetail ?? dispatcher.backpressureReason {
      writer.member("detail", holdReason)
    } else if lacksNode || reason == .capacity && nodes.authorities.isEmpty, let cause = nodes.findings.protocolMismatch
    {
      writer.member("detail", [progress.missingStore, cause].compactMap(\.self).joined(separator: ". Also, "))
    } else if let refusal = batch.lastShardError {
      writer.member("detail", refusal)
    } else if let remedy = progress.missingStore {
      writer.member("detail", remedy)
    }
    if !progress.missingTaskTypes.isEmpty { writer.member("missing_task_types", progress.missingTaskTypes) }
    // The tasks need a task type or node tags (`where`) that no reachable node has.
    if lacksNode { writeUnreachableNodes(into: &writer) }
  }

  /// Lists unreachable nodes. The scheduler does not know their task types and tags, so one of them may be the node
  /// that the waiting tasks need.
  private func writeUnreachableNodes(into writer: inout JSONWriter) {
    let unreachable = nodes.findings.unreachable.prefix(CoordinatorLimits.maxListedNodes)
    guard !unreachable.isEmpty else { return }
    writer.array("unreachable_nodes") { array in
      for node in unreachable {
        array.object {
          $0.member("node", node.name)
          $0.member("cause", node.cause)
        }
      }
    }
  }

  /// Writes the throughput, the estimated time left, and when the batch was created and finished.
  private func writeTimes(
    _ batch: BatchRecord, _ progress: BatchProgress, _ now: Instant, into writer: inout JSONWriter
  ) {
    let throughput = BatchDocument.throughput(of: batch, progress, at: now)
    writer.member("rate_per_s", throughput.rate)
    writer.key("eta_s")
    if let secondsLeft = throughput.left { writer.double(secondsLeft) } else { writer.null() }
    writer.member("created_at", batch.createdAt.rfc3339)
    writer.key("finished_at")
    if let outcome = batch.outcome { writer.string(outcome.finishedAt.rfc3339) } else { writer.null() }
  }

  /// If a task of the batch is blocked by a lease that an unresponsive node holds, writes that lease.
  private func writeSilentLease(of batch: BatchRecord, into document: inout JSONWriter) {
    let silent = Dictionary(leases.silentLeases.map { ($0.key, $0) }) { first, _ in first }
    guard !silent.isEmpty,
      let (index, key) = dispatcher.scheduler.exampleTask(of: batch.id, withKey: { silent[$0] != nil })
    else { return }
    // The scheduler knows a key only by its hash. Start reading the name from the task, so that a later request has it
    // if it is not cached yet.
    keyNames.load([KeyNames.Example(key: key, batch: batch.id, index: index)])
    silent[key]?.write(name: keyNames[key]?.name, into: &document)
  }
}
