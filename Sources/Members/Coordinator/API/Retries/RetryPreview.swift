import Batch
import JSON
import Loop
import Messages
import Net

/// Serves `GET /batches/{id}/retryable`, which computes the `RetryRisk` of a retry without running it.
///
/// Guarded by: the loop's thread, on which every step runs.
final class RetryPreview: @unchecked Sendable {
  private let batch: BatchRecord
  private let choice: RetryChoice
  private let exchange: HTTPExchange
  /// The sequence number of the last result to consider.
  private let lastSeq: Int
  /// The sequence number of the last result that was read.
  private var seq = 0
  /// The selected tasks whose risk depends on whether they are repeatable, so that they must be read.
  private var undecided: ArraySlice<(index: Int, evidence: EffectEvidence)> = []
  private var risk = RetryRisk()

  init(of batch: BatchRecord, _ choice: RetryChoice, _ exchange: HTTPExchange) {
    self.choice = choice
    self.batch = batch
    self.exchange = exchange
    lastSeq = batch.resultCount
  }

  func read() {
    guard exchange.isOpen else { return }
    guard undecided.isEmpty else { return readTasks() }
    guard seq < lastSeq else { return respond() }
    batch.journal.readResults(after: seq, through: lastSeq, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
      guard case .success(let lines) = read else { return exchange.respond(.unreadable) }
      seq = lines.last?.seq ?? lastSeq
      lines.forEach(select)
      undecided.sort { $0.index < $1.index }
      exchange.loop.execute { self.read() }
    }
  }

  private func select(_ line: ResultLine) {
    guard let index = choice.index(of: line) else { return }
    let evidence = EffectEvidence(line)
    let needsTask = evidence == .dependsOnTask || choice.doubt == .nonRepeatableTasks
    if needsTask { undecided.append((index, evidence)) } else { count(evidence, task: nil) }
  }

  private func count(_ evidence: EffectEvidence, task: JSONValue?) {
    risk.add(1, mayHaveExecuted: evidence.isUnsafe(toRetry: task) ? 1 : 0, isInDoubt: choice.doubt.covers(task))
  }

  private func readTasks() {
    let tasks = undecided.prefix(RetriedTasks.tasksPerRead(of: batch))
    undecided = undecided.dropFirst(tasks.count)
    batch.journal.readTasks(tasks.map(\.index)) { [self] read in
      guard case .success(let records) = read else { return exchange.respond(.unreadable) }
      for (index, evidence) in tasks { count(evidence, task: records[index].map { JSONValue(trusted: $0.bytes) }) }
      exchange.loop.execute { self.read() }
    }
  }

  private func respond() {
    var writer = JSONWriter()
    writer.object { risk.write(into: &$0) }
    exchange.respond(json: writer.bytes)
  }
}
