import Batch
import JSON
import Loop
import Messages
import Net

/// Serves `GET /batches/{id}/retryable`: counts the tasks that a retry would run, and how many of them may already have
/// taken effect. The second count excludes repeatable tasks (those that are safe to run twice), unless their result has
/// the status `unknown` or sets `may_have_executed`.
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
    switch Self.mayHaveExecuted(JSONValue(trusted: line.bytes.dropLast()), line.status) {
    case true?: mayHaveExecutedCount += 1
    case false?: break
    case nil: undecidedIndexes.append(index)
    }
  }

  /// Returns nil if the result alone does not decide it, because it depends on whether the task is repeatable.
  private static func mayHaveExecuted(_ result: JSONValue, _ status: TaskState) -> Bool? {
    if status == .unknown || result["error"]?["may_have_executed"]?.bool == true { return true }
    return ResendSafety.isSafe(result, isRepeatable: nil) ? false : nil
  }

  /// The same check for a dead letter (a failed task of a queue), which includes both the result and the task.
  static func mayHaveExecuted(_ letter: DeadLetter) -> Bool {
    mayHaveExecuted(letter.result, letter.status) ?? letter.task.map { !isRepeatable($0) } ?? false
  }

  private func readTasks() {
    let indexes = Array(undecidedIndexes.prefix(RetriedTasks.tasksPerRead(of: batch)))
    undecidedIndexes = undecidedIndexes.dropFirst(indexes.count)
    batch.journal.readTasks(indexes) { [self] read in
      guard case .success(let records) = read else { return exchange.respond(.unreadable) }
      mayHaveExecutedCount += indexes.count {
        records[$0].map { !Self.isRepeatable(JSONValue(trusted: $0.bytes)) } == true
      }
      exchange.loop.execute { self.read() }
    }
  }

  private static func isRepeatable(_ task: JSONValue) -> Bool {
    task["repeatable"]?.bool ?? TaskSpec.isRepeatable(type: task["task"]?.string ?? "", args: task["args"]) ?? false
  }

  private func respond() {
    var writer = JSONWriter()
    writer.object {
      $0.member("tasks", selectedCount)
      $0.member("may_have_executed", mayHaveExecutedCount)
    }
    exchange.respond(json: writer.bytes)
  }
}
