import Clockwork

/// A congestion window that limits how many recently sent DNS queries may be awaiting a response. Each such query holds
/// one slot.
///
/// Each refused or lost query shrinks the window by one slot, and responses grow it again. TCP would halve the window
/// instead, but here a few names that always fail would then slow down all other lookups.
///
/// A loss is detected only at the retransmission timeout of one second, and by then the window could have grown far too
/// large. So the window also stops growing at about twice the concurrency that the servers have been observed to
/// handle.
struct QueryWindow {
  /// The time and the response count at the moment a query acquired its slot.
  struct Mark {
    fileprivate let time: Instant
    fileprivate let responses: Int
  }

  /// The number of responses needed to grow the window by one slot while `shrinkCount` is not 0. The window therefore
  /// settles at the size where about 1 query in 32 is refused or lost. Each sample of the moving average
  /// `observedConcurrency` also has a weight of 1 divided by this number.
  private static let responsesPerSlot = 32.0
  /// The parameters of the window's floor. The window does not shrink below the fraction `share` of the peak
  /// `observedConcurrency`. A peak is remembered for `time`.
  private static let floor = (share: 0.75, time: Duration.seconds(3))

  private var size = DNSLimits.initialWindowSize
  private var usedSlots = 0
  /// The number of times that the window was shrunk, minus those undone by `restore`. While it is 0, each response adds
  /// a whole slot, as in TCP slow start.
  private var shrinkCount = 0
  private var responses = 0
  /// A moving average of the concurrency that the servers handle: the number of slots in use at one time, counting only
  /// queries that get a response.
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
    // By Little's law, the concurrency equals the number of responses, to any query, that arrive while this query holds
    // its slot. A slow query gives up its slot after `DNSLimits.slotTimeout`. So scale the responses since `mark` by
    // the fraction of that time in which the query held its slot.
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

  /// Undoes one `shrink`. `QueryMachine` calls this when a refused query has shrunk the window and then fails all of
  /// its retries. That shows that the server refuses the name as a policy and is not overloaded.
  mutating func restore() {
    shrinkCount -= 1
    resize(by: 1)
  }

  private mutating func resize(by change: Double) { size = min(size + change, DNSLimits.windowSizeRange.upperBound) }
}
