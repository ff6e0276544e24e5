import Clockwork
import Loop

/// Pauses a client's growing bodies while the shared memory budget is full.
///
/// One body at a time is exempt, so that some body always completes and frees memory. If that one stalls, the
/// exemption passes to the next.
/// Guarded by: the loop of its client.
final class BodyThrottle {
  let budget: BodyBudget
  private let loop: EventLoop
  private var paused = LinkedList<HTTPTransfer>()
  private var exempt: (transfer: HTTPTransfer, grewAt: Instant, bytes: Int)?
  /// What bodies received while they were exempt, if they stalled then.
  private var overdrafts: [ObjectIdentifier: Int] = [:]
  /// Other threads free memory too, so the budget is polled while bodies are paused.
  private var timer: LoopTimer?

  init(_ budget: BodyBudget, on loop: EventLoop) { (self.budget, self.loop) = (budget, loop) }

  func bodyDidGrow(in transfer: HTTPTransfer, by bytes: Int) {
    guard budget.isFull, !transfer.link.isLinked else { return }
    if !budget.isExceeded, exempt?.transfer === transfer || exempt == nil && paused.isEmpty {
      exempt = (transfer, loop.now, (exempt?.bytes ?? 0) + bytes)
      return
    }
    if exempt?.transfer === transfer { exempt = nil }
    paused.append(transfer)
    transfer.block()
    poll(after: ClientLimits.budgetPoll)
  }

  func remove(_ transfer: HTTPTransfer) {
    paused.remove(transfer)
    if exempt?.transfer === transfer { exempt = nil }
    if let bytes = overdrafts.removeValue(forKey: ObjectIdentifier(transfer)) { budget.changeOverdraft(by: -bytes) }
    if paused.isEmpty { timer.take()?.cancel() }
  }

  private func poll(after delay: Duration) {
    guard timer == nil, !paused.isEmpty else { return }
    timer = loop.schedule(after: delay) { [self] in
      timer = nil
      if budget.isFull { passExemption() } else { resumeSome() }
      poll(after: budget.isFull ? ClientLimits.budgetPoll : .zero)
    }
  }

  private func resumeSome() {
    for _ in 0..<ClientLimits.resumedPerTurn { paused.popFirst()?.unblockBody() }
  }

  private func passExemption() {
    let isVacant = exempt.map { loop.now - $0.grewAt >= ClientLimits.bodyStall && !budget.isOverdrawn } ?? true
    guard isVacant, !budget.isExceeded, let next = paused.popFirst() else { return }
    if let stalled = exchange(&exempt, with: (next, loop.now, 0)) {
      overdrafts[ObjectIdentifier(stalled.transfer), default: 0] += stalled.bytes
      budget.changeOverdraft(by: stalled.bytes)
    }
    next.unblockBody()
  }
}
