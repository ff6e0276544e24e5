import Batch
import Clockwork
import Net

/// The sentences by which errors and problems name what keeps a queue's data in the journal, and how to free it.
///
/// Guarded by: the loop's thread.
enum QueueAdvice {
  /// Names the slowest cursor of the queue that keeps the most for its consumers, and the queue with the most dead
  /// letters. Omits each if it takes little of the limit.
  static func onStorage(of queues: some Collection<QueueRecord>, _ limit: StorageLimit) -> [String] {
    func largest(by bytes: (QueueRecord) -> Int) -> QueueRecord? {
      queues.filter { bytes($0) > limit.bytes / 64 }.max { bytes($0) < bytes($1) }
    }
    let held = largest { $0.chain.cursors.isEmpty ? 0 : $0.chain.finished.unacknowledgedBytes }
    return (held.map(onSlowestCursor) ?? []) + (largest(by: \.deadLetters.bytes).map(onDeadLetters) ?? [])
  }

  /// Empty if no cursor holds a finished segment.
  static func onSlowestCursor(of queue: QueueRecord) -> [String] {
    guard let (name, unread) = queue.chain.slowestCursor else { return [] }
    let cursor = Shell.quoted(name)
    // Without a cursor, a queue with `hold` keeps everything.
    let fix =
      queue.chain.holdsResults && queue.chain.cursors.count == 1
      ? "Run its consumer. `ignareo queue \(queue.name) forget \(cursor)` leaves its results to the next one"
      : "Run its consumer, or give up those results with `ignareo queue \(queue.name) forget \(cursor)`"
    return ["The slowest cursor of queue \(queue.name) is \(cursor), with \(unread.counted("unread result"))", fix]
  }

  private static func onDeadLetters(of queue: QueueRecord) -> [String] {
    let command = "ignareo queue \(queue.name)"
    return [
      "Queue \(queue.name) keeps \(queue.deadLetterCount.counted("dead letter"))",
      "Look at them with `\(command) errors`, and then retry or discard them with `\(command) retry` or `discard`",
    ]
  }

  /// Appends sentences, which have no final period, to the problem's detail.
  static func append(_ advice: [String], to problem: Problem) -> Problem {
    var problem = problem
    for sentence in advice { problem.detail += " \(sentence)." }
    return problem
  }
}

extension String {
  /// Appends sentences to the message of a `ClusterProblem`. Neither has a final period.
  func adding(_ advice: [String]) -> String { ([self] + advice).joined(separator: ". ") }
}
