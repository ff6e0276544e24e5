import Clockwork
import Loop

/// What the loop reads or writes itself in one of its turns. Few things are done soonest where they are; of thousands
/// that come at once the rest is done beside the loop, which others need meanwhile.
///
/// Guarded by: the loop's thread.
final class TurnBudget {
  private let loop: EventLoop
  private let limit: Int
  private var turn = Instant.zero
  private var spent = 0

  init(of limit: Int, on loop: EventLoop) { (self.limit, self.loop) = (limit, loop) }

  /// Takes so much of this turn's budget, where that much is left.
  func take(_ amount: Int) -> Bool {
    if turn != loop.now { (turn, spent) = (loop.now, 0) }
    guard spent + amount <= limit else { return false }
    spent += amount
    return true
  }
}
