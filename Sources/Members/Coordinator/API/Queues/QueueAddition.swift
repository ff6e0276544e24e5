import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// Serves `POST /queues/{name}/tasks`, which adds tasks to a queue.
///
/// A queue is a chain of batches (segments). Periodically it rotates, which starts a new segment and closes the old
/// one. The target segment is chosen only once the request body is complete, so a slow upload never delays a rotation.
///
/// Guarded by: the loop's thread.
struct QueueAddition: AdditionTarget {
  let queue: QueueRecord
  let dispatcher: Dispatcher
  let keys: IdempotencyKeys
  let loop: EventLoop

  func start(_ exchange: HTTPExchange, _ admission: TaskAddition.Admission) throws(Problem) {
    let head = try SubmissionHead(of: .addition, exchange)
    // The queue's idempotency keys may have to be read from the journal first.
    queue.keys.loader.whenLoaded { failure in
      if let failure { return exchange.respond(failure) }
      // Rotate before anything can reject the request, because only a closed segment can finish and free its space.
      queue.rotateIfDue()
      do throws(Problem) { try serve(exchange, head, keys, admission) } catch { exchange.respond(error) }
    }
  }

  var keyScope: KeyScope { .queue(queue.membership) }
  var defaults: [UInt8]? { queue.defaults }
  var secretsOwner: UUIDv7? { queue.current?.id }

  /// The reason why the queue accepts no tasks now, if any.
  var refusal: Problem? {
    guard !queue.isDropped else { return QueueProblem.missing(queue.name) }
    // The queue's task defaults are stored in its newest segment, which is not in memory until a rotation has read it.
    guard queue.current != nil else { return .unreadable }
    return queue.exceedsShare ? QueueProblem.unacknowledged(queue) : nil
  }

  var heldBytes: Int { queue.heldBytes }

  func refusal(by quota: AdditionQuota) -> Problem { QueueProblem.overQuota(queue, quota) }

  func check(_ task: TaskSpec) throws(TaskSpecError) { try QueueTaskRules.check(task) }

  /// Adds a group of tasks atomically to the open segment, and completes once they are durable.
  func add(_ offer: consuming TaskOffer, _ completion: @escaping (Result<Accepted, Problem>) -> Void) {
    // Tasks with a long delay go to a segment of their own kind, so that they do not keep an ordinary one from ending.
    let kind = SegmentKind(for: offer)
    var offer = Optional(offer)
    queue.withOpenSegment(kind) { segmentResult in
      switch segmentResult {
      case .failure(let problem): completion(.failure(problem))
      case .success(let segment):
        guard let intake = segment.intake, var offer = offer.take() else { preconditionFailure("a closed segment") }
        offer.queueSegment = segment.manifest.kind.membership?.number
        intake.add(offer) { problem in
          if let problem { return completion(.failure(problem)) }
          queue.backpressure.recordAcceptance(at: loop.now)
          completion(.success((segment.id, intake.latestReceipt)))
        }
      }
    }
  }

  /// Records rejections for lack of space, which the queue reports as backpressure.
  func didRefuse(_ request: Footprint, with problem: Problem) {
    guard problem.code == Problem.full.code || problem.code == JournalFailure.full.code else { return }
    queue.backpressure.recordRefusal(of: request, at: loop.now)
  }

  func document(_ accepted: Accepted) -> [UInt8] {
    QueueDocument(queue, dispatcher).bytes(receipt: accepted.receipt, in: accepted.batch)
  }
}
