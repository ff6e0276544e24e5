import Clockwork

/// How far a consumer has read the results of a queue, which is a chain of numbered batches (segments). Only
/// `QueueChain` creates and advances a cursor.
///
/// A segment before `next` has been read completely, unless it has an entry in `positions`. Segments from `next` on are
/// unread. A consumer starts a segment only when the earlier ones have no unread results, so there are few positions no
/// matter how far the consumer lags. A fingerprint is a 32-bit hash that detects a cursor that no longer matches the
/// data.
package struct QueueCursor: Sendable, Equatable {
  /// The progress within one partly read segment.
  struct Position: Sendable, Equatable {
    /// The segment's number.
    let number: Int
    /// The sequence number of the last result that was read.
    var seq = 0
    /// The fingerprint of the last result that was read.
    var resultFingerprint = 0
  }

  /// The valid segment numbers. The upper bound keeps sums from overflowing.
  static let segmentNumberRange = 1...1 << 60
  private static let maxBytes = 8 << 10

  /// The fingerprint of the queue's ID.
  let queue: Int
  /// The `generation` of the `QueueChain` that last verified the positions. It changes when the coordinator restarts.
  var generation: Int
  /// The number of the first segment that the consumer has not started.
  var next = 1
  /// The fingerprint of the ID of the segment before `next`. It detects that a different batch got the same segment
  /// number after a backup was restored.
  var previousSegmentFingerprint = 0
  /// The number of segments from `next` on that were already deleted when the consumer started.
  var skipped = 0
  /// Sorted by segment number.
  var positions: [Position] = []

  init(queue: UUIDv7, generation: Int) {
    self.queue = Self.fingerprint(of: queue)
    self.generation = generation
  }

  /// Whether the consumer has read the segment with this number completely.
  func hasPassed(_ number: Int) -> Bool { number < next && !positions.contains { $0.number == number } }

  /// Whether both cursors have started and passed the same segments.
  func hasSameSegments(as other: QueueCursor) -> Bool {
    next == other.next && positions.elementsEqual(other.positions) { $0.number == $1.number }
  }

  /// Uses the ID's low 32 bits, which are random.
  static func fingerprint(of id: UUIDv7) -> Int { Int(UInt32(truncatingIfNeeded: id.low)) }

  /// Hashes only both ends of a result's NDJSON line, which contain the task's index, its node and its times.
  static func fingerprint(of line: ArraySlice<UInt8>) -> Int {
    Int(CRC32C.checksum(line.prefix(64) + line.suffix(256)))
  }

  /// The cursor as dot-separated base-36 numbers. The last number is a checksum, because a truncated cursor would
  /// otherwise acknowledge the segments whose positions were cut off.
  package var text: String {
    let numbers =
      [queue, generation, next, previousSegmentFingerprint, skipped]
      + positions.flatMap { [$0.number, $0.seq, $0.resultFingerprint] }
    let body = numbers.map { String($0, radix: 36) }.joined(separator: ".")
    return "\(body).\(String(CRC32C.checksum(Array(body.utf8)[...]), radix: 36))"
  }

  /// Parses `text`: five fixed fields, three fields per position, and the checksum.
  package init?(_ text: String) {
    guard text.utf8.count <= Self.maxBytes else { return nil }
    let fields = text.split(separator: ".").dropLast().compactMap { Int($0, radix: 36) }
    guard fields.count >= 5, (fields.count - 5).isMultiple(of: 3),
      fields.allSatisfy({ (0...Self.segmentNumberRange.upperBound).contains($0) })
    else { return nil }
    queue = fields[0]
    generation = fields[1]
    next = fields[2]
    previousSegmentFingerprint = fields[3]
    skipped = fields[4]
    positions = stride(from: 5, to: fields.count, by: 3).map {
      Position(number: fields[$0], seq: fields[$0 + 1], resultFingerprint: fields[$0 + 2])
    }
    // Positions must ascend and precede `next`. Encoding the cursor again verifies the checksum.
    let numbers = [0] + positions.map(\.number) + [next]
    guard zip(numbers, numbers.dropFirst()).allSatisfy(<), self.text == text else { return nil }
  }
}
