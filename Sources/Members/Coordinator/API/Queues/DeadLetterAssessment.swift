import Batch
import Net

/// Computes the `RetryRisk` of the dead letters that a filter selects, among those that the queue has when this value
/// is created.
///
/// Guarded by: the loop's thread.
struct DeadLetterAssessment {
  private let scan: DeadLetterScan<Bool>
  private let deadLetters: DeadLetters
  private let fencing: Fencing

  init(of queue: QueueRecord, _ choice: RetryChoice, _ exchange: HTTPExchange, _ fencing: Fencing) {
    scan = DeadLetterScan(of: queue, exchange, fencing) { choice.includes($0) ? $0.mayHaveExecuted : nil }
    deadLetters = queue.deadLetters
    self.fencing = fencing
  }

  /// An upper bound on the dead letters that could not be read.
  var unavailable: Int { scan.unavailable }

  /// - Parameter done: called once, with a problem if the scan has ended early.
  func start(done: @escaping (RetryRisk, Problem?) -> Void) {
    var risk = RetryRisk()
    scan.start { log, piece, next in
      let isInDoubt = deadLetters.areInDoubt(in: log.name.segment, fencing.dataDoubt)
      risk.add(piece.count, mayHaveExecuted: piece.count(where: \.value), isInDoubt: isInDoubt)
      next(nil)
    } done: {
      done(risk, $0)
    }
  }
}
