import Clockwork
import Messages

/// A node's side of one lease: when to ask for it, and when to give it back.
///
/// A lease is the right to use the limit of a key (a host or a custom name). The coordinator grants it to one node at a
/// time, and recalls it when another node wants it. The holder may first finish its time slice.
struct Tenure: Sendable {
  /// Describes when and why the key's tasks and requests need the lease.
  struct Demand {
    var neededAt: Instant
    /// Whether tasks on other nodes occupy the concurrency slots. Those tasks may need the lease to finish.
    var waitsForRemoteTask: Bool
    /// Whether an admitted task or request is still finding its connection or process, and will need the lease to
    /// start.
    var isConnecting: Bool
  }

  enum Step { case ask, release }

  private enum Phase { case absent, asked, held, recalled }

  private var phase = Phase.absent
  /// The end of the time slice. The slice begins when the lease is first needed, which for a slow rate can be long
  /// after the grant.
  private var sliceEnd: Instant?
  /// The node does not ask for the lease before this time.
  private var nextAskAt = Instant.zero
  /// How long before it needs the lease the node asks for it. This varies from grant to grant, so that the same node
  /// does not win every start of a slow rate.
  private var leadTime = GateLimits.leadTime

  var isHeld: Bool { phase == .held || phase == .recalled }
  var isAsked: Bool { phase == .asked }

  mutating func granted(at now: Instant) {
    phase = .held
    sliceEnd = nil
    let jitter = TaskKey.mix(UInt64(truncatingIfNeeded: now.nanoseconds)) % UInt64(GateLimits.leadTime.inNanoseconds)
    leadTime = GateLimits.leadTime + .nanoseconds(jitter)
  }

  mutating func recall() { if phase == .held { phase = .recalled } }

  /// Resets the state for a new session with the coordinator, which knows of no earlier request or recall.
  mutating func resync(isValid: Bool) { phase = isHeld && isValid ? .held : .absent }

  /// Decides whether to ask for the lease or to release it now. Returns nil for neither.
  ///
  /// - Parameter wakeup: lowered to the time at which the decision may change without any other event.
  mutating func next(_ demand: Demand, at now: Instant, wakeup: inout Instant) -> Step? {
    let isNeeded = demand.neededAt <= now + leadTime
    if isHeld, sliceEnd == nil, isNeeded || demand.isConnecting { sliceEnd = now + GateLimits.timeSlice }
    switch phase {
    case .asked, .held: return nil
    case .absent:
      guard demand.neededAt != .distantFuture else { return nil }
      guard isNeeded, now >= nextAskAt else {
        wakeup = min(wakeup, max(nextAskAt, demand.neededAt + (.zero - leadTime)))
        return nil
      }
      phase = .asked
      return .ask
    case .recalled:
      // A recalled holder that needs the lease keeps it until its time slice ends, or slightly longer while a task or
      // request is connecting.
      if let sliceEnd, isNeeded || demand.isConnecting {
        let end = demand.isConnecting ? sliceEnd + GateLimits.connectGrace : sliceEnd
        guard now >= end else {
          wakeup = min(wakeup, end)
          return nil
        }
      }
      phase = .absent
      if demand.waitsForRemoteTask, !isNeeded { nextAskAt = now + GateLimits.retryDelay }
      return .release
    }
  }
}
