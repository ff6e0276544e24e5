import Batch
import Clockwork
import Net

/// Submits requests to the journal's state machine to add items to a pool or to close the pool. A pool is a collection
/// of input values (items) from which batches build tasks.
struct PoolIntake {
  let id: UUIDv7
  let name: String
  let writer: JournalWriter

  var isClosed: Bool { writer.machine.intakeState(of: id) != .open }
  /// Whether no write for this pool is pending.
  var isIdle: Bool { writer.machine.isIdle(pool: id) }

  /// Adds items. `completion` is called with nil once they are durable, or with the reason why none of them was stored.
  func add(_ offer: ItemOffer, _ completion: @escaping (Problem?) -> Void) {
    writer.feed(.addItems(id, offer, request(completion)))
  }

  /// Closes the pool permanently. `completion` is called with nil once that is durable, or with the error.
  func close(_ completion: @escaping (Problem?) -> Void) { writer.feed(.close(id, request(completion))) }

  private func request(_ completion: @escaping (Problem?) -> Void) -> JournalMachine.Request {
    writer.request { [name, unowned writer] refusal in
      switch refusal {
      case nil: completion(nil)
      case .closed?: completion(.closedPool(name))
      case .full?: completion(.poolFull)
      case .storeFailed?: completion(.noSpace(writer.lastFailure))
      }
    }
  }
}

extension Problem {
  static func closedPool(_ name: String) -> Problem {
    Problem(
      status: 409, code: "pool_closed", title: "The pool is closed",
      detail: "The pool \(name) was closed. Nothing was added; use another pool, or delete this one first: "
        + "`ignareo pool \(name) drop`.")
  }

  static let poolFull = Problem(
    status: 409, code: "pool_full", title: "The pool is full",
    detail: "A pool holds at most \(PoolLimits.maxItems) items; add these to another pool.")
}
