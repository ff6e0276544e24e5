internal import Clockwork
internal import Gate
internal import Loop

/// Reports once that a host's `Retry-After` or quota has held a waiting request for a while.
///
/// It samples the gate, because a hold may begin or end while the request waits for its own limit. It ends with its
/// last reference.
/// Guarded by: the thread of its loop.
final class HoldWatch {
  private static let samples = 5

  private let ticket: GateTicket
  private let interval: Duration
  private let report: (HostHold) -> Void
  private var timer: LoopTimer?
  private var heldSamples = 0

  init(_ ticket: GateTicket, threshold: Duration, report: @escaping (HostHold) -> Void) {
    (self.ticket, interval, self.report) = (ticket, threshold / Self.samples, report)
    sample()
  }

  deinit { timer?.cancel() }

  private func sample() {
    let hold = ticket.hostHold
    if let hold, heldSamples == Self.samples { return report(hold) }
    heldSamples = hold == nil ? 0 : heldSamples + 1
    timer = ticket.loop.schedule(after: interval) { [weak self] in self?.sample() }
  }
}
