import Clockwork
import Messages

/// Finds and rejects tasks that crash their nodes. When a node goes down, any of its thousands of tasks may be the
/// cause, or none of them. So tasks that were on several failed nodes are run in ever smaller groups, until the culprit
/// is alone.
///
/// - A task has a **loss** when its shard's connection breaks permanently, or its node is declared dead, before its
///   result arrives. Each run of a node's process (an incarnation) counts once. A loss is early if the node went down
///   within a few seconds of the task's start, and late otherwise.
/// - A task with two early losses or four late ones (`TaskLosses`) is a **suspect**. This includes harmless tasks that
///   were on the same nodes.
/// - Suspects run in a **trial**, which is a shard that contains only suspects. A node has one trial at a time.
/// - A trial is over when its suspects have ended, or have run much longer than they did before their losses. In the
///   second case, they keep running.
/// - A suspect ends with the error `rejected` if its node goes down while it is alone in a trial, and it then has at
///   least three early or six late losses. If other tasks with losses were on that node, this has to happen twice.
/// - If a node reports the same process ID after a loss, it was only unreachable, so the loss is **retracted**.
///
/// So a task that crashes its node at once takes down three nodes if there are up to 64 suspects, and one more node for
/// every further factor of 64. A harmless task is rejected only if a node fails for another reason while that task is
/// alone in a trial on it.
///
/// The `Ledger` holds the scheduler's tables. A task that has a loss is also called marked.
struct Quarantine: Sendable {
  /// Batches with suspects that wait for a trial.
  private var batchesWithSuspects: [BatchID] = []

  /// Batches with losses that may be retracted.
  private var batchesWithLosses: [BatchID] = []

  mutating func add(_ batch: BatchID) { if !batchesWithSuspects.contains(batch) { batchesWithSuspects.append(batch) } }

  mutating func watchLosses(of batch: BatchID) {
    if !batchesWithLosses.contains(batch) { batchesWithLosses.append(batch) }
  }

  /// Retracts the losses of a node process that has just sent a report, and so is alive.
  mutating func retractLosses(_ node: String, _ process: ProcessTag, _ ledger: inout Ledger) {
    batchesWithLosses.removeAll { !ledger.batches.isActive($0) || ledger.batches[$0].losses.isEmpty }
    for batch in batchesWithLosses {
      let tasks = ledger.batches[batch].retractLosses(of: node, process)
      guard !tasks.isEmpty else { continue }
      for index in tasks {
        let task = ledger.batches[batch].tasks[index]
        guard task.state == .running, !task.hasLosses else { continue }
        // The task has no losses left, so remove it from its node's count of marked tasks.
        ledger.nodes[ledger.shards[ledger.shard(of: task)].node].crashes.mark(-1)
      }
      let cleared = Set(tasks.filter { !ledger.batches[batch].isSuspect($0) }.map { UInt32($0) })
      let released = ledger.batches[batch].losses.dequeue(cleared)
      for index in released.sorted(by: >) { ledger.enqueue(Int(index), in: batch, atFront: true) }
      // The journal records a retraction as a loss without tasks.
      let retraction = NodeLossReport(
        batch: ledger.batches[batch].id, node: node, life: process.incarnation(counted: 0), at: ledger.now,
        trialSize: 0,
        indexes: [])
      ledger.effects.append(.nodeLost(retraction))
    }
  }

  /// Whether losing this shard could cause a rejection, because the shard is a trial with one remaining task.
  static func isDecisive(_ shard: ShardID, _ ledger: borrowing Ledger) -> Bool {
    ledger.shards.contains(shard) && ledger.shards[shard].remaining == 1
      && ledger.nodes[ledger.shards[shard].node].crashes.trial == shard
  }

  /// Applies the losses that earlier coordinators recorded.
  static func restore(_ reports: [NodeLossReport], in batch: inout BatchState) {
    for report in reports {
      // A report without tasks is a retraction.
      if report.indexes.isEmpty { _ = batch.retractLosses(of: report.node, ProcessTag(incarnation: report.life)) }
      let loss = NodeLoss(node: report.node, life: report.life, at: report.at)
      for index in report.indexes.map(Int.init) where batch.tasks.indices.contains(index) {
        guard batch.tasks[index].isRepeatable, !batch.tasks[index].state.hasEnded else { continue }
        batch.recordLoss(
          of: index, loss, survivedSeconds: report.survivedSeconds,
          trialSize: report.trialSize == 0 ? nil : report.trialSize)
      }
    }
  }

  /// Sends a trial to each node that is not running one.
  mutating func sendTrials(_ ledger: inout Ledger) {
    guard !batchesWithSuspects.isEmpty else { return }
    batchesWithSuspects.removeAll { !ledger.batches.contains($0) || ledger.batches[$0].losses.waiting.isEmpty }
    for batch in batchesWithSuspects where !ledger.batches[batch].isSuspended {
      let free = ledger.nodes.ids.filter {
        !isRunningTrial($0, ledger) && ledger.nodes[$0].acceptsShards(at: ledger.now)
      }
      // Prefer the nodes with the fewest tasks that have losses (`marked`), because a crash can be blamed on a trial
      // only if the node has no other such task.
      let sorted = free.sorted {
        (ledger.nodes[$0].crashes.marked, $0.slot) < (ledger.nodes[$1].crashes.marked, $1.slot)
      }
      for (served, node) in sorted.enumerated() {
        // The waiting suspects divided by the remaining nodes, rounded up.
        let evenShare = (ledger.batches[batch].losses.waiting.count - 1) / (sorted.count - served) + 1
        sendTrial(of: batch, to: node, evenShare: evenShare, &ledger)
      }
    }
  }

  private func isRunningTrial(_ node: NodeID, _ ledger: borrowing Ledger) -> Bool {
    let crashes = ledger.nodes[node].crashes
    guard let trial = crashes.trial, ledger.shards.contains(trial), ledger.shards[trial].remaining > 0 else {
      return false
    }
    let survival = crashes.survival(of: ledger.shards[trial].process, since: ledger.shards[trial].latestStart)
    // The trial lasts until all its tasks have started and the node has then stayed alive for `trialLength`.
    return ledger.shards[trial].unstarted > 0 || survival < crashes.trialLength
  }

  /// Fills one shard with waiting suspects and sends it to the node. Suspects that do not fit move to the back of the
  /// queue.
  ///
  /// - Parameter evenShare: the number of waiting suspects per free node.
  private func sendTrial(of batch: BatchID, to node: NodeID, evenShare: Int, _ ledger: inout Ledger) {
    let shard = ledger.openShard(of: batch, on: node)
    var entries = [Shard.Entry]()
    var size = min(ledger.nodes[node].credit, SchedulerLimits.maxShardTasks)
    var duration = Duration.zero
    for _ in 0..<min(ledger.batches[batch].losses.waiting.count, SchedulerLimits.maxSuspectsExamined) {
      guard entries.count < size, let index = ledger.batches[batch].losses.waiting.first.map(Int.init) else { break }
      let maxTrialSize = ledger.batches[batch].losses.maxTrialSize(of: index, evenShare: evenShare)
      guard maxTrialSize > entries.count, canRunTrial(index, of: batch, on: node, &ledger) else {
        ledger.batches[batch].losses.rotate()
        continue
      }
      size = min(size, maxTrialSize)
      duration = max(duration, ledger.batches[batch].losses[index]?.trialDuration ?? .zero)
      ledger.batches[batch].losses.dequeueFirst()
      entries.append(ledger.assign(suspect: index, to: shard))
    }
    guard let sent = ledger.commit(shard, entries) else { return }
    ledger.nodes[node].crashes.beginTrial(shard, lasting: duration)
    ledger.effects.append(.send(sent))
  }

  /// Whether the scheduler may send the suspect to this node now.
  private func canRunTrial(_ index: Int, of batch: BatchID, on node: NodeID, _ ledger: inout Ledger) -> Bool {
    let admission = Admission(index, in: batch, waiting: 1, ledger)
    if admission.admitsOne(on: node, sendsAhead: true, ledger) { return true }
    // If a pause or rate limit blocks the task, set a timer for its end.
    if case .wait(let obstacle) = admission.verdict(on: node, ledger), let until = obstacle.until {
      ledger.wake(ledger.keys.open(obstacle.key), at: until)
    }
    return false
  }
}

/// A shard that was lost because its node went down. It records the loss for each of the shard's tasks.
struct Crash {
  private let shard: ShardID
  private let loss: NodeLoss
  /// The number of remaining tasks if the shard was a trial; otherwise nil.
  private let trialSize: Int?
  /// Whether the loss can be blamed on the shard. False if another task with losses was on the node, or if the
  /// coordinator itself may be cut off from the network.
  private let isConclusive: Bool
  /// The indexes of the lost tasks, grouped by how many seconds the node stayed alive after they started.
  private var tasks: [UInt32: [UInt32]] = [:]

  /// - Parameter isConfirmed: whether the node's process is known to be gone.
  init(of shard: ShardID, isConfirmed: Bool, _ ledger: borrowing Ledger) {
    let node = ledger.shards[shard].node
    let crashes = ledger.nodes[node].crashes
    let life = ledger.shards[shard].process?.incarnation(counted: crashes.incarnation) ?? crashes.incarnation
    self.shard = shard
    loss = NodeLoss(node: ledger.nodes[node].name, life: life, at: ledger.now)
    trialSize = crashes.trial == shard ? ledger.shards[shard].remaining : nil
    // If the node was only declared dead (the shard is stranded), the real cause may be that this coordinator is cut
    // off from the network. Any node that is still available rules that out.
    var isNodeFailure = isConfirmed || !ledger.shards[shard].isStranded
    for other in ledger.nodes.ids where ledger.nodes[other].report.availability == .open { isNodeFailure = true }
    isConclusive = crashes.markedAtCrash <= 1 && isNodeFailure
  }

  /// Records the loss for a task that was removed from the shard, and rejects the task if the evidence is sufficient.
  ///
  /// - Returns: whether the task was rejected.
  mutating func recordLossAndRejectIfProven(_ index: Int, _ ledger: inout Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[index]
    guard task.isRepeatable, !ledger.batches[batch].isCancelled else { return false }
    let wasTriedAlone = ledger.batches[batch].losses[index]?.wasTriedAlone ?? false
    let survived = task.stage == .started ? survival(of: index, ledger) : 0
    ledger.batches[batch].recordLoss(of: index, loss, survivedSeconds: survived, trialSize: trialSize)
    tasks[survived, default: []].append(UInt32(index))
    // The task was hedged, and its other copy keeps running. Count it as a task with losses on that copy's node.
    if task.shardSlot != shard.slot, !task.hasLosses {
      ledger.nodes[ledger.shards[ledger.shard(of: task)].node].crashes.mark(1)
    }
    // Reject only a task that was alone in its trial. If the crash may have had another cause, the task must also have
    // been alone in an earlier trial that crashed.
    guard trialSize == 1, isConclusive || wasTriedAlone, let record = ledger.batches[batch].losses[index],
      record.isSufficientToReject
    else { return false }
    let evidence = ledger.batches[batch].losses.evidence(against: index, at: ledger.now)
    let message =
      "\(record.entries.count) nodes went down while it ran there, the last while it ran in isolation; "
      + "the latest were \(evidence); check their logs before you submit it again"
    ledger.batches[batch].markActed(index)
    ledger.batches[batch].countAttempt(of: index)
    ledger.finish(index, of: shard, .error, .failure(.rejected, message: message), nil)
    return true
  }

  /// Emits the effects that write the losses to the journal.
  func report(_ ledger: inout Ledger) {
    guard !tasks.isEmpty else { return }
    for (survived, indexes) in tasks.sorted(by: { $0.key < $1.key }) {
      let report = NodeLossReport(
        batch: ledger.batches[ledger.shards[shard].batch].id, node: loss.node, life: loss.life, at: loss.at,
        trialSize: trialSize ?? 0, indexes: indexes, survivedSeconds: survived)
      ledger.effects.append(.nodeLost(report))
    }
    ledger.agenda.add(.hasLosses(ledger.shards[shard].batch))
  }

  /// Returns how many seconds the node stayed alive after the task started. The time ends at the node's last report,
  /// because a dead host is noticed only many seconds later.
  private func survival(of index: Int, _ ledger: borrowing Ledger) -> UInt32 {
    let crashes = ledger.nodes[ledger.shards[shard].node].crashes
    let time = crashes.survival(of: ledger.shards[shard].process, since: ledger.shards[shard].start(of: index))
    return UInt32(clamping: time.components.seconds)
  }
}
