import Clockwork

/// Congestion control for the name servers: how many recent queries may be unanswered.
///
/// Each refused or lost query costs one slot, and responses win slots back. Halving, as in TCP, would let a few broken
/// names in a list slow down all the others. A loss shows only a second later, so the window also stays near the
/// concurrency that the servers have been seen to handle.
struct QueryWindow {
  /// The moment at which a query took its slot.
  struct Mark {
    fileprivate let time: Instant
    fileprivate let responses: Int
  }

  /// The window settles where about one query in this many is refused or lost.
  private static let responsesPerSlot = 32.0
  /// The window keeps this share of the highest concurrency served, for so long.
  private static let floor = (share: 0.75, time: Duration.seconds(3))

  private var size = DNSLimits.initialWindow
  private var used = 0
  /// Refusals and losses that are not known to be the name's fault. Without any, each response adds a whole slot.
  private var penalties = 0
  private var responses = 0
  /// A moving average of the slots whose queries get a response.
  private var served = 0.0
  private var peak = (served: 0.0, until: Instant.zero)

  var hasSlot: Bool { used < Int(size) }

  mutating func acquire(at now: Instant) -> Mark {
    used += 1
    return Mark(time: now, responses: responses)
  }

  mutating func release() { used -= 1 }

  mutating func responded(to mark: Mark, at now: Instant) {
    responses += 1
    // Little's law: the responses that arrive while one query holds its slot are the concurrency.
    let shareInSlot = DNSLimits.slotTime.inSeconds / max(now - mark.time, DNSLimits.slotTime).inSeconds
    served += (Double(responses - mark.responses) * shareInSlot - served) / Self.responsesPerSlot
    if served >= peak.served || now >= peak.until { peak = (served, now + Self.floor.time) }
    guard size < 2 * served + DNSLimits.window.lowerBound else { return }
    resize(by: penalties == 0 ? 1 : 1 / Self.responsesPerSlot)
  }

  /// Returns false if the window is at its floor.
  @discardableResult
  mutating func shrink(at now: Instant) -> Bool {
    let floor = max(now < peak.until ? peak.served * Self.floor.share : 0, DNSLimits.window.lowerBound)
    guard size - 1 >= floor else { return false }
    penalties += 1
    resize(by: -1)
    return true
  }

  /// Undoes `shrink` for a name that the server refuses at any load.
  mutating func restore() {
    penalties -= 1
    resize(by: 1)
  }

  private mutating func resize(by change: Double) { size = min(size + change, DNSLimits.window.upperBound) }
}
