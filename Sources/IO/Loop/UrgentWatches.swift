import Clockwork
import Glibc

/// The high-priority epoll registrations of an event loop, which do not wait for a long iteration to end. An example is
/// the coordinator's API while a thousand nodes send results. epoll reports events in arrival order, so these file
/// descriptors are also checked with poll(2) between the iteration's callbacks.
///
/// The pause after a pass is at least as long as the pass took, so they use at most half of a long iteration.
///
/// Guarded by: the event loop's thread.
final class UrgentWatches {
  @exclusivity(unchecked) private var watches: [ObjectIdentifier: Watch] = [:]
  private var nextPass = Instant.zero
  /// The round-robin position among the ready file descriptors, so that none is starved.
  private var roundRobinIndex = 0

  func add(_ watch: Watch) { watches[ObjectIdentifier(watch)] = watch }

  func remove(_ watch: Watch) { if !watches.isEmpty { watches[ObjectIdentifier(watch)] = nil } }

  func removeAll() { watches = [:] }

  /// Calls the handlers of the ready file descriptors, if the iteration has run for `LoopLimits.urgentInterval` and the
  /// next pass is due.
  ///
  /// - Parameter flush: sends what the handlers have written.
  @inline(__always)
  func pollIfDue(iterationStart: Instant, flush: () -> Void) {
    guard !watches.isEmpty, case let start = MonotonicClock.now, start >= nextPass,
      start >= iterationStart + LoopLimits.urgentInterval
    else { return }
    // The second poll reads the request of a connection that the first one accepted.
    if dispatchReady() { _ = dispatchReady() }
    flush()
    let end = MonotonicClock.now
    nextPass = end + max(LoopLimits.urgentInterval, end - start)
  }

  private func dispatchReady() -> Bool {
    let all = Array(watches.values)
    // poll and epoll use the same bits.
    var requests = all.map { pollfd(fd: $0.descriptor, events: Int16($0.interest.rawValue), revents: 0) }
    guard poll(&requests, nfds_t(requests.count), 0) > 0 else { return false }
    let ready = all.indices.filter { requests[$0].revents != 0 }
    for _ in 0..<min(ready.count, LoopLimits.urgentEventsPerPoll) {
      roundRobinIndex = (roundRobinIndex + 1) % ready.count
      let index = ready[roundRobinIndex]
      all[index].deliver(Readiness(rawValue: UInt32(UInt16(bitPattern: requests[index].revents))))
    }
    return true
  }
}
