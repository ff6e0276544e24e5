package import Clockwork

/// The idempotency key of an addition that retries dead letters. It names them, so one commit adds the tasks and
/// records which they were. It has line breaks, which no client can send.
package struct DeadLetterKey: Sendable, Equatable {
  package static let mostItems = 1_000
  private static let firstLine = "dead letters"

  /// Identifies the log.
  package let segment: UUIDv7
  package let items: [Int]

  /// - Parameter items: ascending, and `mostItems` at most.
  package init(segment: UUIDv7, items: [Int]) {
    self.segment = segment
    self.items = items
  }

  /// Nil for the key of a client.
  package init?(_ text: String) {
    guard text.hasPrefix(Self.firstLine) else { return nil }
    let lines = text.split(separator: "\n")
    guard lines.count == 3, lines[0] == Self.firstLine, let segment = UUIDv7(lines[1]) else { return nil }
    var items: [Int] = []
    for run in lines[2].split(separator: ",") {
      let ends = run.split(separator: "-").map { UInt32($0).map(Int.init) }
      guard ends.count <= 2, let first = ends.first ?? nil, let last = ends.last ?? nil, first > items.last ?? -1,
        (first..<first + Self.mostItems - items.count).contains(last)
      else { return nil }
      items += first...last
    }
    self.init(segment: segment, items: items)
  }

  /// Its last line is like `0-44,47`.
  package var text: String {
    var runs: [ClosedRange<Int>] = []
    for item in items {
      if let last = runs.last, last.upperBound + 1 == item {
        runs[runs.count - 1] = last.lowerBound...item
      } else {
        runs.append(item...item)
      }
    }
    let words = runs.map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }
    return "\(Self.firstLine)\n\(segment.text)\n\(words.joined(separator: ","))"
  }

  /// No request is ever compared with it, so its digest is empty.
  package var addition: BatchManifest.Addition {
    BatchManifest.Addition(key: text, digest: BatchManifest.Digest(first: 0, second: 0, count: 0))
  }
}
