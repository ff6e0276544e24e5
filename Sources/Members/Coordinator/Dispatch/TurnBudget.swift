import Clockwork
import Loop

/// Limits how much work is done inline in one turn (iteration) of the event loop. A small amount of work finishes
/// soonest inline. Callers move work beyond the budget to another thread, so that the loop stays responsive.
///
/// Guarded by: the loop's thread.
final class TurnBudget {
  private let loop: EventLoop
  private let limit: Int
  /// Identifies the turn that `spent` applies to. `loop.now` is constant during a turn.
  private var turn = Instant.zero
  private var spent = 0

  init(of limit: Int, on loop: EventLoop) {
    self.limit = limit
    self.loop = loop
  }

  /// Deducts `amount` from this turn's budget. Returns false and deducts nothing if too little is left.
  func trySpend(_ amount: Int) -> Bool {
    if turn != loop.now {
      turn = loop.now
      spent = 0
    }
    guard spent + amount <= limit else { return false }
    spent += amount
    return true
  }
}
