import JSON

/// A consumer's latest acknowledgement, which its queue stores under the name that the consumer has chosen.
///
/// It *holds* the segments that it has not passed, so that retention does not delete them. The exception is a segment
/// that the queue had already released. A busy journal is always at its size limit, so taking those back would make the
/// coordinator refuse all work.
package struct NamedCursor: Sendable, Equatable {
  package static let defaultName = "default"
  /// A name may be the path of a file.
  package static let nameBytes = 1...4_096
  package static let maxPerQueue = 100

  /// The position of the consumer. Replace it only with one that `hasSameSegments`.
  var position: QueueCursor
  /// The number after that of the last segment that the queue had released.
  private let firstKept: Int
  /// The segments before `firstKept` that the queue still kept, and that the cursor has not passed.
  private let earlierKept: Set<Int>

  /// - Parameter segments: all segments of the queue in ascending order, each with whether the queue still keeps it.
  init(at position: QueueCursor, among segments: [(number: Int, isKept: Bool)]) {
    let firstKept = (segments.last { !$0.isKept }?.number ?? 0) + 1
    self.position = position
    self.firstKept = firstKept
    earlierKept = Set(
      segments.lazy.filter { $0.isKept && $0.number < firstKept && !position.hasPassed($0.number) }.map(\.number))
  }

  func holds(_ number: Int) -> Bool {
    (number >= firstKept || earlierKept.contains(number)) && !position.hasPassed(number)
  }

  /// Whether the two differ at most in their progress within segments.
  package func holdsSameSegments(as other: NamedCursor?) -> Bool {
    guard let other else { return false }
    return firstKept == other.firstKept && earlierKept == other.earlierKept
      && position.hasSameSegments(as: other.position)
  }

  // MARK: As JSON

  init?(_ json: JSONValue) {
    guard let position = json["position"]?.string.flatMap(QueueCursor.init), let first = json["first_kept"]?.int
    else { return nil }
    self.position = position
    firstKept = first
    earlierKept = Set(json["earlier_kept"]?.elements?.compactMap(\.int) ?? [])
  }

  func write(into object: inout JSONWriter) {
    object.member("position", position.text)
    object.member("first_kept", firstKept)
    if !earlierKept.isEmpty { object.array("earlier_kept") { for number in earlierKept.sorted() { $0.int(number) } } }
  }
}
