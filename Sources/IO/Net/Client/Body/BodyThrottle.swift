import Clockwork
import Loop

/// Backpressure for response bodies: pauses an HTTP client's downloads (each an `HTTPTransfer`, a request in progress)
/// while the memory budget is full. The budget (`BodyBudget`) is a limit on the memory of response bodies that several
/// clients share.
///
/// One download at a time is exempt and keeps running, so that some body always completes and frees memory. If that
/// download stalls, the exemption passes to the next paused one.
///
/// A stalled download still holds the bytes that it received while exempt, so each such handover takes memory use
/// further above the limit. The budget tracks the total of those bytes as its overdraft. Once the overdraft reaches its
/// cap (`isOverdrawn`), the exemption is no longer passed on from a stalled download.
final class BodyThrottle {
  let budget: BodyBudget
  private let loop: EventLoop
  private var paused = LinkedList<HTTPTransfer>()
  /// The exempt transfer, the time at which its body last grew, and the bytes that it has received while exempt.
  private var exempt: (transfer: HTTPTransfer, lastGrowthTime: Instant, bytes: Int)?
  /// The bytes that each stalled transfer received while it was exempt. They count toward the budget's overdraft.
  private var overdrafts: [ObjectIdentifier: Int] = [:]
  /// The timer that polls the budget while bodies are paused. Polling is needed because other threads share the budget,
  /// and do not notify this one when they free memory.
  private var timer: LoopTimer?

  init(_ budget: BodyBudget, on loop: EventLoop) {
    self.budget = budget
    self.loop = loop
  }

  /// Records that the transfer's body grew by `bytes`, and pauses the transfer if the budget is full. The transfer is
  /// not paused if it is exempt. It becomes exempt if no other transfer is exempt or paused.
  func bodyDidGrow(in transfer: HTTPTransfer, by bytes: Int) {
    // A transfer that is receiving a body can be in no list other than `paused`, so `isLinked` means that it is already
    // paused.
    guard budget.isFull, !transfer.link.isLinked else { return }
    // `isReservationOverLimit` means that a `BodyReservation` (bytes set aside in the budget) has been allowed to
    // exceed the limit. No download may exceed it at the same time, so even the exempt one is paused.
    if !budget.isReservationOverLimit, exempt?.transfer === transfer || exempt == nil && paused.isEmpty {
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

  /// Makes the first paused transfer exempt and resumes it, if no transfer is exempt or the exempt one has stalled. A
  /// stalled transfer keeps the exemption while the budget `isOverdrawn`. Does nothing while the budget
  /// `isReservationOverLimit`.
  private func passExemption() {
    let canReassign =
      exempt.map { loop.now - $0.lastGrowthTime >= ClientLimits.bodyStallTimeout && !budget.isOverdrawn } ?? true
    guard canReassign, !budget.isReservationOverLimit, let next = paused.popFirst() else { return }
    if let stalled = exchange(&exempt, with: (next, loop.now, 0)) {
      overdrafts[ObjectIdentifier(stalled.transfer), default: 0] += stalled.bytes
      budget.changeOverdraft(by: stalled.bytes)
    }
    next.unblockBody()
  }
}
