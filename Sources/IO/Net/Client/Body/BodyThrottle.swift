import Clockwork
import Loop

/// Backpressure for response bodies: pauses a client's downloads while the shared memory budget is full.
///
/// One download at a time is exempt and keeps running, so that some body always completes and frees memory. If that
/// download stalls, the exemption passes to the next paused one. The bytes that the stalled download received over the
/// limit count toward the budget's overdraft. Once the overdraft reaches its cap, a stalled download keeps the
/// exemption.
final class BodyThrottle {
  let budget: BodyBudget
  private let loop: EventLoop
  private var paused = LinkedList<HTTPTransfer>()
  /// The exempt transfer, the time at which its body last grew, and the bytes that it has received while exempt.
  private var exempt: (transfer: HTTPTransfer, lastGrowthTime: Instant, bytes: Int)?
  /// The bytes that each stalled transfer received while it was exempt. They count toward the budget's overdraft.
  private var overdrafts: [ObjectIdentifier: Int] = [:]
  /// The timer that polls the budget while bodies are paused, because other threads free memory too.
  private var timer: LoopTimer?

  init(_ budget: BodyBudget, on loop: EventLoop) {
    self.budget = budget
    self.loop = loop
  }

  /// Pauses the transfer if the budget is full, unless the transfer is exempt or can become so.
  func bodyDidGrow(in transfer: HTTPTransfer, by bytes: Int) {
    // A transfer that is linked into a list is already in `paused`.
    guard budget.isFull, !transfer.link.isLinked else { return }
    // No download is exempt while a `BodyReservation` is allowed to exceed the limit (`isExceeded`).
    if !budget.isExceeded, exempt?.transfer === transfer || exempt == nil && paused.isEmpty {
      exempt = (transfer, loop.now, (exempt?.bytes ?? 0) + bytes)
      return
    }
    if exempt?.transfer === transfer { exempt = nil }
    paused.append(transfer)
    transfer.recordBlocked()
    poll(after: ClientLimits.budgetPollInterval)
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
      poll(after: budget.isFull ? ClientLimits.budgetPollInterval : .zero)
    }
  }

  private func resumeBatch() {
    for _ in 0..<ClientLimits.maxResumesPerIteration { paused.popFirst()?.unblockBody() }
  }

  /// Makes the first paused transfer exempt and resumes it, if no transfer is exempt or the exempt one has stalled.
  private func passExemption() {
    let canReassign =
      exempt.map { loop.now - $0.lastGrowthTime >= ClientLimits.bodyStallTimeout && !budget.isOverdrawn } ?? true
    guard canReassign, !budget.isExceeded, let next = paused.popFirst() else { return }
    if let stalled = exchange(&exempt, with: (next, loop.now, 0)) {
      overdrafts[ObjectIdentifier(stalled.transfer), default: 0] += stalled.bytes
      budget.changeOverdraft(by: stalled.bytes)
    }
    next.unblockBody()
  }
}
