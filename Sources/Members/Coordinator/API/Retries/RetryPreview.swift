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
  /// The indexes of tasks whose results do not rule out a side effect. Each must be read to see whether it is
  /// repeatable.
  private var undecidedIndexes: ArraySlice<Int> = []
  private var selectedCount = 0
  private var mayHaveExecutedCount = 0

  init(of batch: BatchRecord, _ choice: RetryChoice, _ exchange: HTTPExchange) {
    self.choice = choice
    self.batch = batch
    self.exchange = exchange
    lastSeq = batch.resultCount
  }

  func read() {
    guard exchange.isOpen else { return }
    guard undecidedIndexes.isEmpty else { return readTasks() }
    guard seq < lastSeq else { return respond() }
    batch.journal.readResults(after: seq, through: lastSeq, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
      guard case .success(let lines) = read else { return exchange.respond(.unreadable) }
      seq = lines.last?.seq ?? lastSeq
      lines.forEach(count)
      undecidedIndexes.sort()
      exchange.loop.execute { self.read() }
    }
  }

  private func count(_ line: ResultLine) {
    guard let index = choice.index(of: line) else { return }
    selectedCount += 1
    switch EffectEvidence(line) {
    case .mayHaveExecuted: mayHaveExecutedCount += 1
    case .harmless: break
    case .dependsOnTask: undecidedIndexes.append(index)
    }
  }

  private func readTasks() {
    let indexes = Array(undecidedIndexes.prefix(RetriedTasks.tasksPerRead(of: batch)))
    undecidedIndexes = undecidedIndexes.dropFirst(indexes.count)
    batch.journal.readTasks(indexes) { [self] read in
      guard case .success(let records) = read else { return exchange.respond(.unreadable) }
      mayHaveExecutedCount += indexes.count {
        EffectEvidence.dependsOnTask.isUnsafe(toRetry: records[$0].map { JSONValue(trusted: $0.bytes) })
      }
      exchange.loop.execute { self.read() }
    }
  }

  private func respond() {
    var risk = RetryRisk()
    risk.add(selectedCount, mayHaveExecuted: mayHaveExecutedCount, isInDoubt: choice.isInDoubt)
    var writer = JSONWriter()
    writer.object { risk.write(into: &$0) }
    exchange.respond(json: writer.bytes)
  }
}
