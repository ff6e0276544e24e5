import Clockwork

/// A ring buffer that holds one value per fixed time interval (a slot). Slots older than the buffer's capacity are
/// discarded.
struct RecentSlots<Value> {
  /// The duration of one slot. Slots begin at multiples of this duration.
  let length: Duration
  /// The initial value of each slot.
  private let emptyValue: Value
  private var values: [Value]
  /// The number of the current slot, counted from the clock's zero point.
  private var latest = 0

  init(_ count: Int, of emptyValue: Value, each length: Duration = .seconds(5)) {
    self.length = length
    self.emptyValue = emptyValue
    values = Array(repeating: emptyValue, count: count)
  }

  var byteCount: Int { values.capacity * MemoryLayout<Value>.stride }

  mutating func update(at now: Instant, _ change: (inout Value) -> Void) {
    advance(to: now)
    change(&values[latest % values.count])
  }

  /// Returns the values, oldest first. The last value belongs to the current slot, which is still incomplete.
  func list(at now: Instant) -> [Value] {
    var slots = self
    slots.advance(to: now)
    let next = (slots.latest + 1) % values.count
    return Array(slots.values[next...] + slots.values[..<next])
  }

  private mutating func advance(to now: Instant) {
    let number = Int(now.nanoseconds / length.inNanoseconds)
    guard number > latest else { return }
    for slot in max(latest + 1, number - values.count + 1)...number { values[slot % values.count] = emptyValue }
    latest = number
  }
}
