import Batch
import Clockwork
import Net

/// Passes items for a pool, and its closing, to the journal machine.
struct PoolIntake {
  let id: UUIDv7
  let name: String
  let writer: JournalWriter

  var isClosed: Bool { writer.machine.intakeState(of: id) != .open }
  /// Whether nothing is on its way.
  var isIdle: Bool { writer.machine.isIdle(pool: id) }

  /// - Parameter answer: told once the items are durable, or why none of them was kept.
  func add(_ offer: ItemOffer, _ answer: @escaping (Problem?) -> Void) {
    writer.feed(.addItems(id, offer, request(answer)))
  }

  /// Closes it for good; `answer` is told once that is durable.
  func close(_ answer: @escaping (Problem?) -> Void) { writer.feed(.close(id, request(answer))) }

  private func request(_ answer: @escaping (Problem?) -> Void) -> JournalMachine.Request {
    writer.request { [name, unowned writer] refusal in
      switch refusal {
      case nil: answer(nil)
      case .closed?: answer(.closedPool(name))
      case .full?: answer(.poolFull)
      case .storeFailed?: answer(.noSpace(writer.lastTrouble))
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
    detail: "A pool holds at most \(PoolLimits.items) items; add these to another pool.")
}
