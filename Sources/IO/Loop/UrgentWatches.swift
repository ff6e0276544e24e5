import Clockwork
import Glibc

/// The high-priority file descriptors of an event loop, which are served without waiting for a long iteration to end.
/// For example, the coordinator's HTTP API must stay responsive while its loop processes results from a thousand nodes.
///
/// epoll has no priorities and reports events in arrival order, so these file descriptors are also checked with poll(2)
/// between the iteration's callbacks. One such check, including the handlers that it calls, is called a pass. The next
/// pass waits at least as long as the previous one took, so passes use at most half of a long iteration.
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

  /// Runs a pass, provided that the iteration has run for at least `LoopLimits.urgentPollInterval` and the wait after
  /// the previous pass is over.
  ///
  /// - Parameter flush: called at the end of the pass, to send what the handlers have written.
  @inline(__always)
  func pollIfDue(iterationStart: Instant, flush: () -> Void) {
    guard !watches.isEmpty, case let start = MonotonicClock.now, start >= nextPass,
      start >= iterationStart + LoopLimits.urgentPollInterval
    else { return }
    // Poll twice: if a handler accepts a connection after the first poll, the second poll can find the client's request
    // in the same pass.
    if dispatchReady() { _ = dispatchReady() }
    flush()
    let end = MonotonicClock.now
    nextPass = end + max(LoopLimits.urgentPollInterval, end - start)
  }

  /// Polls without blocking, and calls the handlers of up to `LoopLimits.maxUrgentEventsPerPoll` ready file
  /// descriptors. Returns whether any was ready.
  private func dispatchReady() -> Bool {
    let all = Array(watches.values)
    // poll(2) and epoll use the same values for their event flags, so no translation is needed.
    var requests = all.map { pollfd(fd: $0.descriptor, events: Int16($0.interest.rawValue), revents: 0) }
    guard poll(&requests, nfds_t(requests.count), 0) > 0 else { return false }
    let ready = all.indices.filter { requests[$0].revents != 0 }
    for _ in 0..<min(ready.count, LoopLimits.maxUrgentEventsPerPoll) {
      roundRobinIndex = (roundRobinIndex + 1) % ready.count
      let index = ready[roundRobinIndex]
      all[index].deliver(Readiness(rawValue: UInt32(UInt16(bitPattern: requests[index].revents))))
    }
    return true
  }
}
