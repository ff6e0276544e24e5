import Clockwork

/// A value for each few seconds of the last minutes; what is older is forgotten.
struct RecentSlots<Value> {
  /// Of a slot; they begin at multiples of it.
  let length: Duration
  private let vacant: Value
  private var values: [Value]
  /// The number of the slot that is being filled, since the clock's beginning.
  private var latest = 0

  init(_ count: Int, of vacant: Value, each length: Duration = .seconds(5)) {
    (self.length, self.vacant) = (length, vacant)
    values = Array(repeating: vacant, count: count)
  }

  var byteCount: Int { values.capacity * MemoryLayout<Value>.stride }

  mutating func update(at now: Instant, _ change: (inout Value) -> Void) {
    turn(to: now)
    change(&values[latest % values.count])
  }

  /// The oldest first; the last one is being filled.
  func list(at now: Instant) -> [Value] {
    var slots = self
    slots.turn(to: now)
    let next = (slots.latest + 1) % values.count
    return Array(slots.values[next...] + slots.values[..<next])
  }

  private mutating func turn(to now: Instant) {
    let number = Int(now.nanoseconds / length.inNanoseconds)
    guard number > latest else { return }
    for slot in max(latest + 1, number - values.count + 1)...number { values[slot % values.count] = vacant }
    latest = number
  }
}
