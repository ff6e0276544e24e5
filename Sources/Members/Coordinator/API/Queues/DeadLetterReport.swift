import Batch
import Clockwork
import HTTP
import JSON
import Messages
import Net

/// Serves `GET /queues/{name}/errors` and `GET /queues/{name}/retryable`, which summarize a queue's dead letters (its
/// failed tasks). A queue is a chain of batches (segments).
///
/// Guarded by: the loop's thread.
struct DeadLetterReport {
  private let queue: QueueRecord
  private let exchange: HTTPExchange
  /// Reports whether another coordinator has taken over, or may have retried dead letters without this one's knowledge.
  private let fencing: Fencing

  init(of queue: QueueRecord, _ exchange: HTTPExchange, _ fencing: Fencing) {
    self.queue = queue
    self.exchange = exchange
    self.fencing = fencing
  }

  func listErrors() {
    let scan = DeadLetterScan(of: queue, exchange, fencing) { [redacts = exchange.needsRedaction] deadLetter in
      // Drop the result's value, which the summary does not need. Mask credentials if the caller may not see them.
      let result = deadLetter.result.setting("value", to: nil)
      let shown = redacts ? RedactedTask(deadLetter.task ?? .null).redactor.document(result) : result
      return (result: shown, index: deadLetter.index, isUnknown: deadLetter.status == .unknown)
    }
    var groups = SegmentErrorGroups()
    var unknown = 0
    scan.start { log, piece, next in
      for (_, deadLetter) in piece {
        groups.add(deadLetter.result, of: deadLetter.index, in: log.name.segment)
        if deadLetter.isUnknown { unknown += 1 }
      }
      next(nil)
    } done: { problem in
      respond(problem, unavailable: scan.unavailable) {
        $0.member("name", queue.name)
        $0.member("unknown", unknown)
        if queue.deadLetters.dropped > 0 { $0.member("dropped", queue.deadLetters.dropped) }
        groups.write(into: &$0)
      }
    }
  }

  /// Responds with the `RetryRisk` of a retry with the request's filter.
  func previewRetry() throws(Problem) {
    let choice = try RetryChoice(ofDeadLetters: RequestQuery(exchange))
    let assessment = DeadLetterAssessment(of: queue, choice, exchange, fencing)
    assessment.start { risk, problem in
      respond(problem, unavailable: assessment.unavailable) { risk.write(into: &$0) }
    }
  }

  private func respond(_ problem: Problem?, unavailable: Int, _ members: (inout JSONWriter) -> Void) {
    if let problem { return exchange.respond(problem) }
    var writer = JSONWriter()
    writer.object {
      members(&$0)
      if unavailable > 0 { $0.member("unavailable", unavailable) }
    }
    exchange.respond(json: writer.bytes)
  }
}

/// Groups the failures of several segments together. `ErrorGroups` identifies an example task by one integer, so this
/// type packs the segment's position in `segments` and the task's index into that integer.
private struct SegmentErrorGroups {
  private static let indexRange = 1 << 32

  private var errors = ErrorGroups()
  private var segments: [UUIDv7] = []

  /// - Precondition: all results of one segment are added consecutively.
  mutating func add(_ result: JSONValue, of index: Int, in segment: UUIDv7) {
    if segments.last != segment { segments.append(segment) }
    errors.add(result: result, of: segment.time, as: (segments.count - 1) * Self.indexRange + index)
  }

  func write(into object: inout JSONWriter) {
    object.member("failed", errors.count)
    object.array("groups") { array in
      for group in errors.groups.sorted(by: { $0.count > $1.count }) { array.object { write(group, into: &$0) } }
    }
    object.member("others", errors.ungroupedCount)
  }

  /// Writes one group. Only the examples from the same segment as its first example are listed.
  private func write(_ group: ErrorGroups.Group, into object: inout JSONWriter) {
    let examples = group.examples.map { $0.quotientAndRemainder(dividingBy: Self.indexRange) }
    let segment = examples[0].quotient
    group.writeSummary(into: &object)
    object.member("batch", segments[segment].text)
    object.array("examples") { for example in examples where example.quotient == segment { $0.int(example.remainder) } }
  }
}
