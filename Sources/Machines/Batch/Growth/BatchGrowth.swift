package import JSON
import Messages

/// The durable counts of the tasks that a batch's results have added or skipped.
package struct BatchGrowth: Sendable, Equatable {
  /// The additions of all results up to this `seq` are in the task log; breadth-first ones, up to that one.
  private var through = 0
  private var breadthFirstThrough = 0
  /// Tasks that results have added.
  package internal(set) var added = 0
  /// Added tasks that had a quota, including those of the batch that this one retries.
  var quotaUsed = 0
  /// By reason, how many distinct tasks were not added.
  package private(set) var skipped: [String: Int] = [:]

  package init() {}

  package init?(_ json: JSONValue) {
    guard let through = json["through"]?.int, let added = json["added"]?.int, let used = json["quota_used"]?.int,
      case let breadthFirstThrough = json["breadth_first_through"]?.int ?? 0,
      [through, breadthFirstThrough, added, used].allSatisfy((0...Int(UInt32.max)).contains)
    else { return nil }
    (self.through, self.breadthFirstThrough, self.added, quotaUsed) = (through, breadthFirstThrough, added, used)
    json["skipped"]?.forEachMember { reason, count in
      if let count = count.int, (1...1 << 48).contains(count) { countSkipped(count, for: reason.string) }
    }
  }

  /// The initial counts of a batch that retries this one.
  package var forRetry: BatchGrowth {
    var growth = BatchGrowth()
    growth.quotaUsed = quotaUsed
    return growth
  }

  func hasExpanded(_ seq: Int, isBreadthFirst: Bool) -> Bool { seq <= (isBreadthFirst ? breadthFirstThrough : through) }

  /// The same counts, with no result after that `seq` taken for expanded.
  func rewound(to seq: Int) -> BatchGrowth {
    var growth = self
    (growth.through, growth.breadthFirstThrough) = (min(through, seq), min(breadthFirstThrough, seq))
    return growth
  }

  mutating func advance(to cursor: Expansion.Cursor) {
    if cursor.isBreadthFirst { breadthFirstThrough = cursor.seq } else { through = cursor.seq }
  }

  /// A reason beyond the limit is not counted.
  mutating func countSkipped(_ count: Int, for reason: String) {
    guard skipped[reason] != nil || skipped.count < TaskAdditions.reasonLimit else { return }
    let sum = skipped[reason, default: 0] + count
    skipped[reason] = sum > 0 ? sum : nil
  }

  /// The members that a batch's document shows.
  package func writeCounts(into object: inout JSONWriter) {
    if added > 0 { object.member("added", added) }
    writeSkipped(into: &object)
  }

  package var json: JSONValue {
    .object {
      $0.member("through", through)
      if breadthFirstThrough > 0 { $0.member("breadth_first_through", breadthFirstThrough) }
      $0.member("added", added)
      $0.member("quota_used", quotaUsed)
      writeSkipped(into: &$0)
    }
  }

  private func writeSkipped(into object: inout JSONWriter) {
    guard !skipped.isEmpty else { return }
    object.object("skipped") { reasons in
      for (reason, count) in skipped.sorted(by: { $0.key < $1.key }) { reasons.member(reason, count) }
    }
  }
}
