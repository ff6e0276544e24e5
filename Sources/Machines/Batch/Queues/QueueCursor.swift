import Clockwork

/// How far a consumer has read a queue. Only `QueueChain` creates and moves one.
///
/// Segments before `next` are read completely unless they have a position, and the others not at all. A consumer
/// begins a segment only when the earlier ones have no result for it, so positions are few however far it lags.
package struct QueueCursor: Sendable, Equatable {
  struct Position: Sendable, Equatable {
    let number: Int
    /// The `seq` and the fingerprint of the last result that was read.
    var seq = 0
    var result = 0
  }

  /// Sums of these cannot overflow.
  static let numbers = 1...1 << 60
  private static let mostBytes = 8 << 10

  /// The fingerprint of the queue's ID.
  let queue: Int
  /// The `generation` of the chain that last compared the positions with its results.
  var generation: Int
  var next = 1
  /// The fingerprint of the segment before `next`. A restored backup gives its number to another batch.
  var previous = 0
  /// How many segments from `next` on were already deleted when the consumer began.
  var skipped = 0
  /// Ascending.
  var positions: [Position] = []

  init(queue: UUIDv7, generation: Int) { (self.queue, self.generation) = (Self.fingerprint(of: queue), generation) }

  /// The low bits of an ID are random.
  static func fingerprint(of id: UUIDv7) -> Int { Int(UInt32(truncatingIfNeeded: id.low)) }

  /// A result's line begins with its task's index, and ends with its node and times.
  static func fingerprint(of line: ArraySlice<UInt8>) -> Int {
    Int(CRC32C.checksum(line.prefix(64) + line.suffix(256)))
  }

  /// Numbers in base 36 between dots. The last is a checksum: a cursor that is cut short would acknowledge segments
  /// whose positions it has lost.
  package var text: String {
    let numbers = [queue, generation, next, previous, skipped] + positions.flatMap { [$0.number, $0.seq, $0.result] }
    let body = numbers.map { String($0, radix: 36) }.joined(separator: ".")
    return "\(body).\(String(CRC32C.checksum(Array(body.utf8)[...]), radix: 36))"
  }

  package init?(_ text: String) {
    guard text.utf8.count <= Self.mostBytes else { return nil }
    let fields = text.split(separator: ".").dropLast().compactMap { Int($0, radix: 36) }
    guard fields.count >= 5, (fields.count - 5).isMultiple(of: 3),
      fields.allSatisfy({ (0...Self.numbers.upperBound).contains($0) })
    else { return nil }
    (queue, generation, next, previous, skipped) = (fields[0], fields[1], fields[2], fields[3], fields[4])
    positions = stride(from: 5, to: fields.count, by: 3).map {
      Position(number: fields[$0], seq: fields[$0 + 1], result: fields[$0 + 2])
    }
    let numbers = [0] + positions.map(\.number) + [next]
    guard zip(numbers, numbers.dropFirst()).allSatisfy(<), self.text == text else { return nil }
  }
}
