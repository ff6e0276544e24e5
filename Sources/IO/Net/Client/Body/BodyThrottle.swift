import Clockwork
import Loop

/// Backpressure for response bodies: pauses a client's downloads while the shared memory budget is full.
///
/// One body at a time is exempt, so that some body always completes and frees memory. If that body stalls, the
/// exemption passes to the next one.
///
/// Guarded by: the event loop of its client.
final class BodyThrottle {
  let budget: BodyBudget
  private let loop: EventLoop
  private var paused = LinkedList<HTTPTransfer>()
  private var exempt: (transfer: HTTPTransfer, grewAt: Instant, bytes: Int)?
  /// The bytes that each stalled transfer received while it was exempt. They count toward the budget's overdraft.
  private var overdrafts: [ObjectIdentifier: Int] = [:]
  /// The timer that polls the budget while bodies are paused, because other threads free memory too.
  private var timer: LoopTimer?

  init(_ budget: BodyBudget, on loop: EventLoop) {
    self.budget = budget
    self.loop = loop
  }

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
      if budget.isFull { passExemption() } else { resumeBatch() }
      poll(after: budget.isFull ? ClientLimits.budgetPoll : .zero)
    }
  }

  private func resumeBatch() {
    for _ in 0..<ClientLimits.maxResumesPerIteration { paused.popFirst()?.unblockBody() }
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
