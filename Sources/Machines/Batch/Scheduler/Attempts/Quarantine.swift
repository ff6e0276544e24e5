import Clockwork
import Messages

/// Finds tasks that take their nodes down.
///
/// - A task has a **loss** when its exchange breaks for good, or its node is given up, before its result arrives. Each
///   life of a node counts once (`CrashHistory`).
/// - A task with two losses is a **suspect**, and so is every bystander: a node may have ten thousand tasks. A node
///   has one **trial** at a time, a shard of suspects only: one while a batch has up to 64 waiting, else a 64th.
/// - A suspect whose trial ends gets its result like any task. One that was alone on trial at its third or a later loss
///   ends with `rejected` and the evidence. If other tasks with losses were on that node, that has to happen twice.
/// - A node that reports as the same process after a loss was only unreachable, so the loss is **retracted**.
///
/// So a guilty task takes three nodes down among up to 64 suspects, and one more for every further factor of 64. A
/// bystander is rejected only if a third node fails by itself while it is alone on trial there.
struct Quarantine: Sendable {
  /// Batches with suspects that wait for a trial.
  private var batches: [BatchID] = []

  /// Batches with losses that may be retracted.
  private var affected: [BatchID] = []

  mutating func add(_ batch: BatchID) { if !batches.contains(batch) { batches.append(batch) } }

  mutating func watchLosses(of batch: BatchID) { if !affected.contains(batch) { affected.append(batch) } }

  /// Retracts the losses of a process that has just reported.
  mutating func clear(_ node: String, _ process: ProcessTag, _ ledger: inout Ledger) {
    affected.removeAll { !ledger.batches.isActive($0) || ledger.batches[$0].losses.isEmpty }
    for batch in affected {
      let tasks = ledger.batches[batch].retractLosses(of: node, process)
      guard !tasks.isEmpty else { continue }
      for index in tasks {
        let task = ledger.batches[batch].tasks[index]
        guard task.state == .running, !task.hasLosses else { continue }
        ledger.nodes[ledger.shards[ledger.shard(of: task)].node].crashes.mark(-1)
      }
      let cleared = Set(tasks.filter { !ledger.batches[batch].isSuspect($0) }.map { UInt32($0) })
      let released = ledger.batches[batch].losses.dequeue(cleared)
      for index in released.sorted(by: >) { ledger.enqueue(Int(index), in: batch, atFront: true) }
      let retraction = NodeLossReport(
        batch: ledger.batches[batch].id, node: node, life: process.life(counted: 0), at: ledger.now, trialSize: 0,
        indexes: [])
      ledger.effects.append(.nodeLost(retraction))
    }
  }

  /// Whether the loss of this shard could get its task rejected.
  static func isDecisive(_ shard: ShardID, _ ledger: borrowing Ledger) -> Bool {
    ledger.shards.contains(shard) && ledger.shards[shard].remaining == 1
      && ledger.nodes[ledger.shards[shard].node].crashes.trial == shard
  }

  /// Applies the losses that earlier coordinators recorded.
  static func restore(_ reports: [NodeLossReport], in batch: inout BatchState) {
    for report in reports {
      if report.indexes.isEmpty { _ = batch.retractLosses(of: report.node, ProcessTag(life: report.life)) }
      let loss = NodeLoss(node: report.node, life: report.life, at: report.at)
      for index in report.indexes.map(Int.init) where batch.tasks.indices.contains(index) {
        guard batch.tasks[index].isRepeatable, !batch.tasks[index].state.hasEnded else { continue }
        batch.recordLoss(of: index, loss, trialSize: report.trialSize == 0 ? nil : report.trialSize)
      }
    }
  }

  /// Gives a trial to each node that has none.
  mutating func sendTrials(_ ledger: inout Ledger) {
    guard !batches.isEmpty else { return }
    batches.removeAll { !ledger.batches.contains($0) || ledger.batches[$0].losses.waiting.isEmpty }
    for batch in batches where !ledger.batches[batch].isSuspended {
      let free = ledger.nodes.ids.filter { node in
        let trial = ledger.nodes[node].crashes.trial
        let isTrying = trial.map { ledger.shards.contains($0) && ledger.shards[$0].remaining > 0 } ?? false
        return !isTrying && ledger.nodes[node].acceptsShards(at: ledger.now)
      }
      // A trial is conclusive only where no other task has losses.
      let sorted = free.sorted {
        (ledger.nodes[$0].crashes.marked, $0.slot) < (ledger.nodes[$1].crashes.marked, $1.slot)
      }
      for node in sorted { sendTrial(of: batch, to: node, &ledger) }
    }
  }

  private func sendTrial(of batch: BatchID, to node: NodeID, _ ledger: inout Ledger) {
    let shard = ledger.openShard(of: batch, on: node)
    var (entries, size) = ([Shard.Entry](), min(ledger.nodes[node].credit, SchedulerLimits.shardTasks))
    for _ in 0..<min(ledger.batches[batch].losses.waiting.count, SchedulerLimits.suspectsExamined) {
      guard entries.count < size, let index = ledger.batches[batch].losses.waiting.first.map(Int.init) else { break }
      let company = ledger.batches[batch].losses.company(of: index)
      guard company > entries.count, mayTry(index, of: batch, on: node, &ledger) else {
        ledger.batches[batch].losses.rotate()
        continue
      }
      size = min(size, company)
      ledger.batches[batch].losses.dequeueFirst()
      entries.append(ledger.assign(suspect: index, to: shard))
    }
    guard let sent = ledger.commit(shard, entries) else { return }
    ledger.nodes[node].crashes.beginTrial(shard)
    ledger.effects.append(.send(sent))
  }

  private func mayTry(_ index: Int, of batch: BatchID, on node: NodeID, _ ledger: inout Ledger) -> Bool {
    let admission = Admission(index, in: batch, waiting: 1, ledger)
    if admission.admitsOne(on: node, sendsAhead: true, ledger) { return true }
    if case .wait(let obstacle) = admission.verdict(on: node, ledger), let until = obstacle.until {
      ledger.wake(ledger.keys.open(obstacle.key), at: until)
    }
    return false
  }
}

/// One shard that went down with its node, as evidence against its tasks.
struct Crash {
  private let shard: ShardID
  private let loss: NodeLoss
  /// Nil unless the shard was a trial.
  private let trialSize: Int?
  /// False if another task with losses was on the node, or if the coordinator itself may be the one that is cut off.
  private let isConclusive: Bool
  private var tasks: [UInt32] = []

  /// - Parameter isConfirmed: whether the node's process is known to be gone.
  init(of shard: ShardID, isConfirmed: Bool, _ ledger: borrowing Ledger) {
    let node = ledger.shards[shard].node
    let crashes = ledger.nodes[node].crashes
    let life = ledger.shards[shard].process?.life(counted: crashes.life) ?? crashes.life
    (self.shard, loss) = (shard, NodeLoss(node: ledger.nodes[node].name, life: life, at: ledger.now))
    trialSize = crashes.trial == shard ? ledger.shards[shard].remaining : nil
    var isNodesFault = isConfirmed || !ledger.shards[shard].isStranded
    for other in ledger.nodes.ids where ledger.nodes[other].report.availability == .open { isNodesFault = true }
    isConclusive = crashes.markedAtCrash <= 1 && isNodesFault
  }

  /// Records the loss of a task that was released from the shard.
  ///
  /// - Returns: whether that ends the task.
  mutating func convicts(_ index: Int, _ ledger: inout Ledger) -> Bool {
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[index]
    guard task.isRepeatable, !ledger.batches[batch].isCancelled else { return false }
    let wasTriedAlone = ledger.batches[batch].losses[index]?.wasTriedAlone ?? false
    ledger.batches[batch].recordLoss(of: index, loss, trialSize: trialSize)
    tasks.append(UInt32(index))
    // The other copy of a straggler keeps running.
    if task.shardSlot != shard.slot, !task.hasLosses {
      ledger.nodes[ledger.shards[ledger.shard(of: task)].node].crashes.mark(1)
    }
    guard trialSize == 1, isConclusive || wasTriedAlone, let record = ledger.batches[batch].losses[index],
      record.count >= SchedulerLimits.lossesOfConvict
    else { return false }
    let evidence = ledger.batches[batch].losses.evidence(against: index, at: ledger.now)
    let message =
      "\(record.count) nodes went down while it ran there, the last while it ran in isolation: \(evidence); "
      + "check their logs before you submit it again"
    ledger.batches[batch].markActed(index)
    ledger.batches[batch].countAttempt(of: index)
    ledger.finish(index, of: shard, .error, .failure(.rejected, message: message), nil)
    return true
  }

  /// Has the losses written to the journal.
  func report(_ ledger: inout Ledger) {
    guard !tasks.isEmpty else { return }
    let report = NodeLossReport(
      batch: ledger.batches[ledger.shards[shard].batch].id, node: loss.node, life: loss.life, at: loss.at,
      trialSize: trialSize ?? 0, indexes: tasks)
    ledger.effects.append(.nodeLost(report))
    ledger.agenda.add(.hasLosses(ledger.shards[shard].batch))
  }
}
