internal import Clockwork
internal import Gate
internal import Loop

/// Calls `report` once when a waiting request has been delayed for `threshold` by a hold, which is a wait that the host
/// imposes with `Retry-After` or a quota.
///
/// It periodically samples the gate (the node's rate limiter), because a hold may begin or end while the request waits
/// for its own limit. Sampling stops when this object is deallocated.
///
/// Guarded by: the thread of its loop.
final class HoldWatch {
  /// The number of sampling intervals into which `threshold` is divided.
  private static let sampleCount = 5

  private let ticket: GateTicket
  private let interval: Duration
  private let report: (HostHold) -> Void
  private var timer: LoopTimer?
  /// The number of consecutive samples that found a hold.
  private var heldSamples = 0

  init(_ ticket: GateTicket, threshold: Duration, report: @escaping (HostHold) -> Void) {
    self.ticket = ticket
    interval = threshold / Self.sampleCount
    self.report = report
    sample()
  }

  deinit { timer?.cancel() }

  private func sample() {
    let hold = ticket.hostHold
    if let hold, heldSamples == Self.sampleCount { return report(hold) }
    heldSamples = hold == nil ? 0 : heldSamples + 1
    timer = ticket.loop.schedule(after: interval) { [weak self] in self?.sample() }
  }
}
