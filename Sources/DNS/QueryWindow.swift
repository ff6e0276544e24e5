/// Congestion control for the name servers: how many recent queries may be unanswered.
///
/// Each refused or lost query costs one slot, and responses win slots back. Halving, as in TCP, would let a few broken
/// names in a list slow down all the others.
struct QueryWindow {
  /// The window settles where about one query in this many is refused or lost.
  private static let responsesPerSlot = 32.0

  private var size = DNSLimits.initialWindow
  private var used = 0
  /// Refusals and losses that are not known to be the name's fault. Without any, the window doubles each round trip.
  private var penalties = 0

  var hasSlot: Bool { used < Int(size) }

  mutating func acquire() { used += 1 }
  mutating func release() { used -= 1 }

  /// A response arrived. A window that is mostly unused has not been tested, and stays as it is.
  mutating func grow() {
    if Double(2 * used) >= size { resize(by: penalties == 0 ? 1 : 1 / Self.responsesPerSlot) }
  }

  mutating func shrink() {
    penalties += 1
    resize(by: -1)
  }

  /// Undoes `shrink` for a name that the server refuses at any load.
  mutating func restore() {
    penalties -= 1
    resize(by: 1)
  }

  private mutating func resize(by change: Double) {
    size = min(max(size + change, DNSLimits.window.lowerBound), DNSLimits.window.upperBound)
  }
}
