package import Clockwork
import JSON
package import Messages

/// Keys of a batch whose targets asked to be left alone, and until when. They outlast the batch in the record of its
/// end, for the next batch may have the same keys.
package struct KeptPauses: Sendable, Equatable {
  private var ends: [TaskKey: Int64] = [:]

  /// At least so many are kept, those that last longest.
  private static let keys = 1_000

  package init() {}

  package mutating func add(_ key: TaskKey, until: Timestamp) {
    ends[key] = max(until.milliseconds, ends[key] ?? .min)
    guard ends.count > 2 * Self.keys else { return }
    for (key, _) in inOrder.dropLast(Self.keys) { ends[key] = nil }
  }

  /// How long each of those that are not over lasts still.
  package func left(at now: Timestamp) -> [(key: TaskKey, left: Duration)] {
    inOrder.filter { $0.value > now.milliseconds }.map { ($0.key, .milliseconds($0.value - now.milliseconds)) }
  }

  package var isEmpty: Bool { ends.isEmpty }

  private var inOrder: [(key: TaskKey, value: Int64)] {
    ends.sorted { ($0.value, $0.key.hash) < ($1.value, $1.key.hash) }
  }

  // MARK: In the journal

  init(_ json: JSONValue?) {
    json?.forEachMember { key, value in
      if let hash = UInt64(key.string, radix: 16), let end = value.int { ends[TaskKey(hash: hash)] = Int64(end) }
    }
  }

  func write(into writer: inout JSONWriter) {
    for (key, end) in inOrder { writer.member(String(key.hash, radix: 16), end) }
  }
}
