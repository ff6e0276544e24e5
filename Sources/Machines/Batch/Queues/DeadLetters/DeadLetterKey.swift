package import Clockwork

/// The idempotency key with which dead letters (copies of a queue's failed tasks) are added to their queue again. The
/// key lists the dead letters, so a single commit both adds the tasks and records which ones were retried. The key
/// contains line breaks, so it cannot collide with a client's key.
package struct DeadLetterKey: Sendable, Equatable {
  package static let maxItems = 1_000
  private static let firstLine = "dead letters"

  /// The segment (one of the batches that make up the queue) whose dead letter log holds the items.
  package let segment: UUIDv7
  /// The indexes of the dead letters in that log.
  package let items: [Int]

  /// - Parameter items: at most `maxItems` indexes, in ascending order.
  package init(segment: UUIDv7, items: [Int]) {
    self.segment = segment
    self.items = items
  }

  /// Parses a key. Returns nil for any other key, such as a client's.
  package init?(_ text: String) {
    guard text.hasPrefix(Self.firstLine) else { return nil }
    let lines = text.split(separator: "\n")
    guard lines.count == 3, lines[0] == Self.firstLine, let segment = UUIDv7(lines[1]) else { return nil }
    var items: [Int] = []
    for run in lines[2].split(separator: ",") {
      let bounds = run.split(separator: "-").map { UInt32($0).map(Int.init) }
      // Ranges must ascend without overlapping, and contain at most `maxItems` items in total.
      guard bounds.count <= 2, let first = bounds.first ?? nil, let last = bounds.last ?? nil, first > items.last ?? -1,
        (first..<first + Self.maxItems - items.count).contains(last)
      else { return nil }
      items += first...last
    }
    self.init(segment: segment, items: items)
  }

  /// The key as three lines. The last line lists the items as ranges, such as `0-44,47`.
  package var text: String {
    var runs: [ClosedRange<Int>] = []
    for item in items {
      if let last = runs.last, last.upperBound + 1 == item {
        runs[runs.count - 1] = last.lowerBound...item
      } else {
        runs.append(item...item)
      }
    }
    let ranges = runs.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }
    return "\(Self.firstLine)\n\(segment.text)\n\(ranges.joined(separator: ","))"
  }

  /// The key in the form that the journal stores. The body digest is empty, because no request is ever compared with
  /// it.
  package var addition: BatchManifest.Addition {
    BatchManifest.Addition(key: text, digest: BatchManifest.Digest(first: 0, second: 0, count: 0))
  }
}
