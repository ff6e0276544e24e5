import Clockwork
import Messages

/// What is owed to keys, over all batches: a limiter for each key that a batch has come to.
struct KeyLimits: Sendable {
  /// When to look at a limiter again.
  struct Alarm {
    let limiter: SlotKey
    let due: Instant
  }

  private var limiters = SlotTable(vacant: Limiter(key: TaskKey(hash: 0)))
  private var slots: [TaskKey: UInt32] = [:]

  /// Keys of which anything is known.
  var count: Int { slots.count }

  /// Behind the last place at which a key may stand.
  var end: Int { limiters.end }

  func slot(of key: TaskKey) -> Int? { slots[key].map(Int.init) }

  /// Nil where none stands there.
  func key(at limiter: Int) -> TaskKey? { limiters.contains(limiter) ? limiters[limiter].key : nil }

  /// The key's limiter, for one more lane that names it.
  mutating func join(_ key: TaskKey) -> UInt32 {
    let limiter = slots[key] ?? limiters.insert(Limiter(key: key)).slot
    slots[key] = limiter
    limiters[Int(limiter)].join()
    return limiter
  }

  /// The lane is gone. What its rate still owes outlives the batch.
  mutating func leave(_ limiter: UInt32, at now: Instant) -> Alarm? {
    guard limiters[Int(limiter)].leave() else { return nil }
    if forgets(limiter, at: now) { return nil }
    return Alarm(limiter: limiters.key(of: Int(limiter)), due: max(now, limiters[Int(limiter)].settled))
  }

  private mutating func forgets(_ limiter: UInt32, at now: Instant) -> Bool {
    guard limiters[Int(limiter)].isIdle(at: now) else { return false }
    slots[limiters[Int(limiter)].key] = nil
    limiters.remove(Int(limiter))
    return true
  }

  /// - Returns: the limiter that is to be opened; nil for one that nobody needs any more.
  mutating func fired(_ alarm: SlotKey, at now: Instant) -> UInt32? {
    guard let slot = limiters.slot(of: alarm) else { return nil }
    limiters[slot].timerFired(at: now)
    return forgets(UInt32(slot), at: now) ? nil : UInt32(slot)
  }

  /// How many tasks with this limit may start now.
  func allowed(_ limit: TaskLimit, by limiter: UInt32, at now: Instant) -> Int {
    limiters[Int(limiter)].allowed(limit, at: now)
  }

  mutating func started(_ tasks: Int, _ limit: TaskLimit, by limiter: UInt32, at now: Instant) {
    limiters[Int(limiter)].started(tasks, limit, at: now)
  }

  /// Tasks that run already and were not counted.
  mutating func count(_ running: Int, by limiter: UInt32) { limiters[Int(limiter)].count(running) }

  /// Takes the lanes of a batch out of the lines of those that wait for a key.
  mutating func withdraw(_ batch: SlotKey, from key: TaskKey) -> [Limiter.Waiter] {
    slots[key].map { limiters[Int($0)].withdraw(batch) } ?? []
  }

  /// The first lanes that wait for it.
  func waiters(at limiter: UInt32, upTo number: Int) -> [Limiter.Waiter] {
    limiters[Int(limiter)].waiters(upTo: number)
  }

  func running(at limiter: UInt32) -> Int { Int(limiters[Int(limiter)].running) }

  mutating func attemptEnded(by limiter: UInt32) { limiters[Int(limiter)].attemptEnded() }

  /// Puts a lane into the line of those that wait for this limit.
  mutating func wait(_ waiter: Limiter.Waiter, _ limit: TaskLimit, by limiter: UInt32, at now: Instant) -> Alarm? {
    limiters[Int(limiter)].wait(waiter, limit, at: now)
    return alarm(for: limit, by: limiter, at: now)
  }

  /// When the limit lets the next one go, where nobody looks by then.
  mutating func alarm(for limit: TaskLimit, by limiter: UInt32, at now: Instant) -> Alarm? {
    let key = limiters.key(of: Int(limiter))
    return limiters[Int(limiter)].alarm(for: limit, at: now).map { Alarm(limiter: key, due: $0) }
  }

  /// Lets as many waiting lanes go as there are starts allowed.
  mutating func open(
    _ limiter: UInt32, of batches: SlotTable<BatchState>, at now: Instant
  ) -> (ready: [Limiter.Waiter], alarms: [Alarm]) {
    let key = limiters.key(of: Int(limiter))
    let (ready, lookAgain) = limiters[Int(limiter)].open(for: batches, at: now)
    return (ready, lookAgain.map { Alarm(limiter: key, due: $0) })
  }
}
