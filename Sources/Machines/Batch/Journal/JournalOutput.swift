import Clockwork

/// Collects the `JournalMachine`'s effects for the current input. It also remembers what to do when the store (the
/// journal's storage backend) completes a commit or an erasure. An erasure is the truncation or deletion of a log.
struct JournalOutput {
  /// The action to take when a commit completes. Each log belongs to a batch or to a pool (a shared list of items that
  /// tasks draw from). The action applies to that owner, unless the case carries the ID of a batch.
  enum Step {
    /// The request's records are durable, so the request can be acknowledged.
    case acknowledge(JournalMachine.Request)
    /// A pool is durable. The ID is that of a submitted batch that uses the pool and is waiting for it.
    case poolCommitted(UUIDv7)
    /// A submitted batch is durable, and can be acknowledged and scheduled.
    case accept
    /// The oldest pending offer (a group of tasks or items that is added atomically) is durable, and can take effect.
    case settleOffer
    /// The record of the intent to send the shard is durable, so the shard can be sent.
    case send(ShardID)
    /// The results are durable, and can be shown to clients.
    case publish(JournalMachine.PublishedResults)
    /// All results of the batch are durable, so the batch can be finalized.
    case conclude(BatchProgress)
    /// A log that must be durable before a batch's final outcome is written has become durable. The ID is that of the
    /// batch.
    case prerequisiteCommitted(UUIDv7)
    /// The batch's final outcome is durable.
    case end(BatchOutcome)
  }

  var effects: [JournalMachine.Effect] = []
  /// For each log, the steps that wait for a commit, in order of commit number.
  private var steps: [LogID: [(commit: Int, step: Step)]] = [:]
  /// The effects to emit when each pending erasure completes.
  private var erasures: [JournalMachine.Erasure: [JournalMachine.Effect]] = [:]
  /// The last number assigned to a commit or an erasure.
  private var lastNumber = 0
  /// The number of results that have arrived but are not appended yet, and the size of their values.
  private(set) var queued = (results: 0, bytes: 0)

  /// Whether no write to the store is pending.
  var isIdle: Bool { steps.isEmpty && erasures.isEmpty && queued.results == 0 }

  mutating func didQueue(_ group: ResultGroup) {
    queued = (queued.results + group.ends.count, queued.bytes + group.byteCount)
  }

  mutating func didAppend(_ group: ResultGroup) {
    queued = (queued.results - group.ends.count, queued.bytes - group.byteCount)
  }

  mutating func emit(_ effect: consuming JournalMachine.Effect) { effects.append(effect) }

  mutating func append(_ chunk: LogChunk?) {
    if let chunk { effects.append(.append(chunk)) }
  }

  /// Emits a request to commit the log, and schedules `step` for when that commit completes.
  mutating func commit(_ log: LogID, then step: Step?) {
    lastNumber += 1
    if let step { steps[log, default: []].append((lastNumber, step)) }
    effects.append(.commit(JournalMachine.Commit(log: log, number: lastNumber)))
  }

  /// Removes and returns the steps of this commit and of all earlier commits of the same log. A commit makes the whole
  /// log durable up to that point, so the steps stay in order even if the store reports completions out of order.
  mutating func takeSteps(through commit: JournalMachine.Commit) -> [(commit: Int, step: Step)] {
    guard var waiting = steps.removeValue(forKey: commit.log) else { return [] }
    guard let later = waiting.firstIndex(where: { $0.commit > commit.number }) else { return waiting }
    let due = Array(waiting[..<later])
    waiting.removeFirst(later)
    steps[commit.log] = waiting
    return due
  }

  /// Discards the pending steps of a log that is being truncated or deleted, because its earlier commits no longer
  /// prove that their data exists.
  mutating func abandonCommits(of log: LogID) { steps[log] = nil }

  /// Registers an erasure. When it completes, each request gets its response, which is a rejection if `refusal` is set.
  /// Then `last` is emitted.
  mutating func registerErasure(
    for requests: [JournalMachine.Request], _ refusal: JournalMachine.Refusal?, then last: JournalMachine.Effect? = nil
  ) -> JournalMachine.Erasure {
    lastNumber += 1
    let erasure = JournalMachine.Erasure(number: lastNumber)
    erasures[erasure] = requests.map { .acknowledge($0, refusal) } + (last.map { [$0] } ?? [])
    return erasure
  }

  mutating func complete(_ erasure: JournalMachine.Erasure) { effects += erasures.removeValue(forKey: erasure) ?? [] }
}
