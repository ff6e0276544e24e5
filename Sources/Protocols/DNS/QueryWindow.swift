import Clockwork

/// A congestion window that limits how many recently sent DNS queries may be awaiting a response. Each such query holds
/// one slot.
///
/// Each refused or lost query shrinks the window by one slot, and responses grow it again. The window is not halved, as
/// in TCP, because a few names that always fail would then slow down all other lookups.
///
/// A loss is detected only after a second, which is too late to stop a window that has grown too large. So the window
/// also stops growing at about twice the concurrency that the servers have been observed to handle.
struct QueryWindow {
  /// The time and the response count at the moment a query acquired its slot.
  struct Mark {
    fileprivate let time: Instant
    fileprivate let responses: Int
  }

  /// The number of responses needed to grow the window by one slot while `shrinkCount` is not 0. The window therefore
  /// settles where about one query in this many is refused or lost. The number also sets the smoothing of the moving
  /// average `observedConcurrency`.
  private static let responsesPerSlot = 32.0
  /// The window does not shrink below `share` of the peak concurrency that the servers handled. A peak is remembered
  /// for `time`.
  private static let floor = (share: 0.75, time: Duration.seconds(3))

  private var size = DNSLimits.initialWindowSize
  private var usedSlots = 0
  /// The number of times that the window was shrunk, minus those undone by `restore`. While it is 0, each response adds
  /// a whole slot, as in TCP slow start.
  private var shrinkCount = 0
  private var responses = 0
  /// A moving average of the concurrency that the servers handle: the number of slots whose queries get a response.
  private var observedConcurrency = 0.0
  /// The highest recent value of `observedConcurrency`, and the time at which that record expires.
  private var peak = (observedConcurrency: 0.0, until: Instant.zero)

  var hasSlot: Bool { usedSlots < Int(size) }

  mutating func acquire(at now: Instant) -> Mark {
    usedSlots += 1
    return Mark(time: now, responses: responses)
  }

  mutating func release() { usedSlots -= 1 }

  /// Records a response to the query that acquired its slot at `mark`, and may grow the window.
  mutating func recordResponse(to mark: Mark, at now: Instant) {
    responses += 1
    // By Little's law, the concurrency equals the number of responses that arrive while one query holds its slot. A
    // slow query loses its slot after `DNSLimits.slotTimeout`, so only that fraction of the responses counts.
    let fractionInSlot = DNSLimits.slotTimeout.inSeconds / max(now - mark.time, DNSLimits.slotTimeout).inSeconds
    observedConcurrency +=
      (Double(responses - mark.responses) * fractionInSlot - observedConcurrency) / Self.responsesPerSlot
    if observedConcurrency >= peak.observedConcurrency || now >= peak.until {
      peak = (observedConcurrency, now + Self.floor.time)
    }
    guard size < 2 * observedConcurrency + DNSLimits.windowSizeRange.lowerBound else { return }
    resize(by: shrinkCount == 0 ? 1 : 1 / Self.responsesPerSlot)
  }

  /// Shrinks the window by one slot. Returns false, and changes nothing, if the window is at its floor.
  @discardableResult
  mutating func shrink(at now: Instant) -> Bool {
    let floor = max(
      now < peak.until ? peak.observedConcurrency * Self.floor.share : 0, DNSLimits.windowSizeRange.lowerBound)
    guard size - 1 >= floor else { return false }
    shrinkCount += 1
    resize(by: -1)
    return true
  }

  /// Undoes one `shrink`. It is called when the refused query fails all of its retries too, which shows that the server
  /// refuses that name as a policy and is not overloaded.
  mutating func restore() {
    shrinkCount -= 1
    resize(by: 1)
  }

  private mutating func resize(by change: Double) { size = min(size + change, DNSLimits.windowSizeRange.upperBound) }
}
