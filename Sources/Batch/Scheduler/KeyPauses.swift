import Clockwork
import Messages

/// Keys whose tasks have been told to come again later, and the lanes that wait for that.
struct KeyPauses: Sendable {
  private struct Pause: Sendable {
    var until: Instant
    var waiters: [Limiter.Waiter] = []
  }

  private var pauses: [TaskKey: Pause] = [:]

  var isEmpty: Bool { pauses.isEmpty }

  /// When its tasks may come again; nil where they may now.
  func end(of key: TaskKey, at now: Instant) -> Instant? {
    guard let until = pauses[key]?.until, until > now else { return nil }
    return until
  }

  /// When its pause ends, or has ended a moment ago.
  func untilIfAny(_ key: TaskKey) -> Instant? { pauses[key]?.until }

  /// - Returns: whether it lasts longer than before: a timer is to end it.
  mutating func pause(_ key: TaskKey, until: Instant) -> Bool {
    if let known = pauses[key]?.until, known >= until { return false }
    pauses[key, default: Pause(until: until)].until = until
    return true
  }

  mutating func wait(_ waiter: Limiter.Waiter, for key: TaskKey) { pauses[key]?.waiters.append(waiter) }

  /// - Returns: the lanes that waited for it, once it is over.
  mutating func end(_ key: TaskKey, at now: Instant) -> [Limiter.Waiter] {
    guard let pause = pauses[key], pause.until <= now else { return [] }
    pauses[key] = nil
    return pause.waiters
  }

  /// A batch's lanes that wait.
  func waiters(of batch: SlotKey) -> [Limiter.Waiter] {
    pauses.isEmpty ? [] : pauses.values.flatMap { $0.waiters.filter { $0.batch == batch } }
  }

  /// When the first of a batch's lanes that wait may go on.
  func firstEnd(for batch: SlotKey) -> Instant? {
    pauses.values.filter { pause in pause.waiters.contains { $0.batch == batch } }.map(\.until).min()
  }
}
