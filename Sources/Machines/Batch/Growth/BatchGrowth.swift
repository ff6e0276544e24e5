package import JSON
import Messages

/// The durable counts of the child tasks that a batch's results have added or skipped, as a crawl does for the links on
/// a page.
///
/// A result is expanded once its children are in the batch's task log. Results are identified by `seq`, their sequence
/// number in the batch. Breadth-first results, whose children wait for the current crawl level to finish, are tracked
/// separately.
package struct BatchGrowth: Sendable, Equatable {
  /// All results up to and including this `seq` are expanded, except breadth-first ones.
  private var expandedThrough = 0
  /// All breadth-first results up to and including this `seq` are expanded.
  private var breadthFirstThrough = 0
  /// The number of tasks that results have added.
  package internal(set) var added = 0
  /// The number of added tasks that count toward a quota (`max_pages`), including those of the batch that this batch
  /// retries.
  var quotaUsed = 0
  /// The number of distinct tasks that were not added, by reason.
  package private(set) var skipped: [String: Int] = [:]

  package init() {}

  package init?(_ json: JSONValue) {
    guard let through = json["through"]?.int, let added = json["added"]?.int, let used = json["quota_used"]?.int,
      case let breadthFirstThrough = json["breadth_first_through"]?.int ?? 0,
      [through, breadthFirstThrough, added, used].allSatisfy((0...Int(UInt32.max)).contains)
    else { return nil }
    self.expandedThrough = through
    self.breadthFirstThrough = breadthFirstThrough
    self.added = added
    quotaUsed = used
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

  func hasExpanded(_ seq: Int, isBreadthFirst: Bool) -> Bool {
    seq <= (isBreadthFirst ? breadthFirstThrough : expandedThrough)
  }

  /// Returns the same counts, but with every result after `seq` marked as not expanded.
  func rewound(to seq: Int) -> BatchGrowth {
    var growth = self
    growth.expandedThrough = min(expandedThrough, seq)
    growth.breadthFirstThrough = min(breadthFirstThrough, seq)
    return growth
  }

  mutating func advance(to cursor: Expansion.Cursor) {
    if cursor.isBreadthFirst { breadthFirstThrough = cursor.seq } else { expandedThrough = cursor.seq }
  }

  /// Adds `count`, which can be negative, to the count for `reason`. A new reason is ignored once the limit on distinct
  /// reasons is reached.
  mutating func countSkipped(_ count: Int, for reason: String) {
    guard skipped[reason] != nil || skipped.count < TaskAdditions.reasonLimit else { return }
    let sum = skipped[reason, default: 0] + count
    skipped[reason] = sum > 0 ? sum : nil
  }

  /// Writes the JSON members that appear in the batch's status document.
  package func writeCounts(into object: inout JSONWriter) {
    if added > 0 { object.member("added", added) }
    writeSkipped(into: &object)
  }

  package var json: JSONValue {
    .object {
      $0.member("through", expandedThrough)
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
