import Clockwork

/// The effects of the current input, and what the `JournalMachine` does when the store has completed earlier ones.
struct JournalOutput {
  /// What follows a commit. It concerns the owner of the log, unless it names a batch.
  enum Step {
    case acknowledge(JournalMachine.Request)
    /// A pool that this submission names exists durably.
    case poolKept(UUIDv7)
    case accept
    case settleOffer
    case send(ShardID)
    case publish(JournalMachine.PublishedResults)
    case conclude(BatchProgress)
    /// A log is durable that the end of this batch depends on.
    case prerequisiteKept(UUIDv7)
    case end(BatchOutcome)
  }

  var effects: [JournalMachine.Effect] = []
  private var steps: [LogID: [(commit: Int, step: Step)]] = [:]
  private var erasures: [JournalMachine.Erasure: [JournalMachine.Effect]] = [:]
  private var lastNumber = 0
  /// Results that have arrived and are not appended yet, and the bytes of their values.
  private(set) var queued = (results: 0, bytes: 0)

  /// Whether nothing waits for the store.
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

  mutating func commit(_ log: LogID, then step: Step?) {
    lastNumber += 1
    if let step { steps[log, default: []].append((lastNumber, step)) }
    effects.append(.commit(JournalMachine.Commit(log: log, number: lastNumber)))
  }

  /// A log is durable as a prefix, so a commit also completes the earlier ones of its log. That keeps the steps in
  /// order however the store orders its completions.
  mutating func takeSteps(through commit: JournalMachine.Commit) -> [(commit: Int, step: Step)] {
    guard var waiting = steps.removeValue(forKey: commit.log) else { return [] }
    guard let later = waiting.firstIndex(where: { $0.commit > commit.number }) else { return waiting }
    let due = Array(waiting[..<later])
    waiting.removeFirst(later)
    steps[commit.log] = waiting
    return due
  }

  /// The log is truncated or dropped: completions of its commits so far prove nothing.
  mutating func abandonCommits(of log: LogID) { steps[log] = nil }

  mutating func erasure(
    for requests: [JournalMachine.Request], _ refusal: JournalMachine.Refusal?, then last: JournalMachine.Effect? = nil
  ) -> JournalMachine.Erasure {
    lastNumber += 1
    let erasure = JournalMachine.Erasure(number: lastNumber)
    erasures[erasure] = requests.map { .acknowledge($0, refusal) } + (last.map { [$0] } ?? [])
    return erasure
  }

  mutating func complete(_ erasure: JournalMachine.Erasure) { effects += erasures.removeValue(forKey: erasure) ?? [] }
}
