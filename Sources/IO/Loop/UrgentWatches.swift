import Clockwork
import Glibc

/// The descriptors that do not wait for the end of a long turn, such as a coordinator's API while a thousand nodes send
/// results. epoll reports in the order of arrival, so they are also polled between the turn's callbacks.
///
/// A pass begins no sooner than the previous one has lasted, so they get half of a long turn at most.
/// Guarded by: the loop's thread.
final class UrgentWatches {
  @exclusivity(unchecked) private var watches: [ObjectIdentifier: Watch] = [:]
  private var nextPass = Instant.zero
  /// Where the next pass begins among the ready watches, so that all get their turn.
  private var rotation = 0

  func add(_ watch: Watch) { watches[ObjectIdentifier(watch)] = watch }

  func remove(_ watch: Watch) { if !watches.isEmpty { watches[ObjectIdentifier(watch)] = nil } }

  func removeAll() { watches = [:] }

  /// Calls the handlers of those that are ready, if the turn has lasted long enough.
  ///
  /// - Parameter flush: sends what the handlers have written.
  @inline(__always)
  func serveIfDue(turnStart: Instant, flush: () -> Void) {
    guard !watches.isEmpty, case let start = MonotonicClock.now, start >= nextPass,
      start >= turnStart + LoopLimits.urgentInterval
    else { return }
    // The second round reads the request of a connection that the first has accepted.
    if serveReady() { _ = serveReady() }
    flush()
    let end = MonotonicClock.now
    nextPass = end + max(LoopLimits.urgentInterval, end - start)
  }

  private func serveReady() -> Bool {
    let all = Array(watches.values)
    // poll and epoll use the same bits.
    var requests = all.map { pollfd(fd: $0.descriptor, events: Int16($0.interest.rawValue), revents: 0) }
    guard poll(&requests, nfds_t(requests.count), 0) > 0 else { return false }
    let ready = all.indices.filter { requests[$0].revents != 0 }
    for _ in 0..<min(ready.count, LoopLimits.urgentEvents) {
      rotation = (rotation + 1) % ready.count
      let index = ready[rotation]
      all[index].deliver(Readiness(rawValue: UInt32(UInt16(bitPattern: requests[index].revents))))
    }
    return true
  }
}
