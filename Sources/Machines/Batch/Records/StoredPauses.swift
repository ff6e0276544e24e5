package import Clockwork
import JSON
package import Messages

/// The times until which a batch's rate limit keys (hosts or custom strings) must wait. A pause comes from a
/// `Retry-After` header. A pace is the interval between two starts under a very low rate limit. Both are stored when
/// the batch ends, because the next batch may use the same keys.
package struct StoredPauses: Sendable, Equatable {
  private struct Wait: Sendable, Equatable {
    /// The end of the wait, in milliseconds since 1970.
    let untilMilliseconds: Int64
    /// The interval of a pace, in milliseconds, or zero for a pause.
    let interval: Int64
  }

  private var pauses: [TaskKey: Wait] = [:]
  private var paces: [TaskKey: Wait] = [:]

  /// Once there are twice this many pauses, only this many are retained: those that end last. The same applies to
  /// paces.
  private static let retainedKeyCount = 1_000
  /// The JSON member that holds the paces. Its name cannot be mistaken for a hexadecimal key.
  private static let pacesName = "paces"

  package init() {}

  package var isEmpty: Bool { pauses.isEmpty && paces.isEmpty }

  /// - Parameter interval: the interval of a pace, or nil for a `Retry-After` pause.
  package mutating func add(_ key: TaskKey, until: Timestamp, interval: Duration? = nil) {
    let wait = Wait(untilMilliseconds: until.milliseconds, interval: Int64(interval?.inMilliseconds ?? 0))
    if interval == nil { Self.add(wait, of: key, to: &pauses) } else { Self.add(wait, of: key, to: &paces) }
  }

  /// The remaining time of each `Retry-After` pause.
  package func remainingPauses(at now: Timestamp) -> [(key: TaskKey, left: Duration)] {
    Self.remaining(of: pauses, at: now).map { ($0.key, $0.left) }
  }

  /// The remaining time of each pace.
  package func remainingPaces(at now: Timestamp) -> [(key: TaskKey, left: Duration, interval: Duration)] {
    Self.remaining(of: paces, at: now)
  }

  private static func add(_ wait: Wait, of key: TaskKey, to waits: inout [TaskKey: Wait]) {
    if wait.untilMilliseconds > waits[key]?.untilMilliseconds ?? .min { waits[key] = wait }
    guard waits.count > 2 * retainedKeyCount else { return }
    for (key, _) in sorted(waits).dropLast(retainedKeyCount) { waits[key] = nil }
  }

  private static func remaining(of waits: [TaskKey: Wait], at now: Timestamp) -> [(
    key: TaskKey, left: Duration, interval: Duration
  )] {
    sorted(waits).filter { $0.value.untilMilliseconds > now.milliseconds }.map {
      ($0.key, .milliseconds($0.value.untilMilliseconds - now.milliseconds), .milliseconds($0.value.interval))
    }
  }

  private static func sorted(_ waits: [TaskKey: Wait]) -> [(key: TaskKey, value: Wait)] {
    waits.sorted { ($0.value.untilMilliseconds, $0.key.hash) < ($1.value.untilMilliseconds, $1.key.hash) }
  }

  // MARK: In the journal

  init(_ json: JSONValue?) {
    json?.forEachMember { key, value in
      guard let hash = UInt64(key.string, radix: 16), let until = value.int else { return }
      pauses[TaskKey(hash: hash)] = Wait(untilMilliseconds: Int64(until), interval: 0)
    }
    json?[Self.pacesName]?.forEachMember { key, value in
      guard let hash = UInt64(key.string, radix: 16), let pair = value.elements?.compactMap(\.int), pair.count == 2
      else { return }
      paces[TaskKey(hash: hash)] = Wait(untilMilliseconds: Int64(pair[0]), interval: Int64(UInt32(clamping: pair[1])))
    }
  }

  func write(into writer: inout JSONWriter) {
    for (key, wait) in Self.sorted(pauses) { writer.member(String(key.hash, radix: 16), wait.untilMilliseconds) }
    guard !paces.isEmpty else { return }
    writer.object(Self.pacesName) { object in
      for (key, wait) in Self.sorted(paces) {
        object.array(String(key.hash, radix: 16)) {
          $0.int(Int(wait.untilMilliseconds))
          $0.int(Int(wait.interval))
        }
      }
    }
  }
}
