package import Clockwork
import JSON

/// Marks a batch as a segment of a queue. A queue is a chain of batches (segments). Each segment's manifest repeats the
/// queue's identity, which is stored nowhere else.
package struct QueueMembership: Sendable, Equatable {
  /// The queue's ID, which is the ID of its first segment. The name is not unique, because a deleted queue's name can
  /// be reused.
  package let queue: UUIDv7
  package let name: String
  /// Whether results are retained until a consumer acknowledges them.
  package let holdsResults: Bool
  /// A digest of the options that the queue was created with, some of which may have been changed since.
  package let optionsDigest: String
  /// Segments are numbered from 1.
  package var number = 1
  /// Whether the segment is for ordinary or delayed tasks.
  package var kind = SegmentKind.ordinary
  /// The number of the segment whose settings this segment inherits. Nil, as in journals of older releases, means the
  /// previous segment.
  package var source: Int?

  package init(queue: UUIDv7, name: String, holdsResults: Bool, optionsDigest: String) {
    self.queue = queue
    self.name = name
    self.holdsResults = holdsResults
    self.optionsDigest = optionsDigest
  }

  init?(_ json: JSONValue) {
    guard let queue = json["id"]?.string.flatMap({ UUIDv7($0) }), let name = json["name"]?.string,
      let number = json["segment"]?.int, QueueCursor.segmentNumberRange.contains(number)
    else { return nil }
    self.init(
      queue: queue, name: name, holdsResults: json["hold"]?.bool ?? false, optionsDigest: json["options"]?.string ?? "")
    self.number = number
    if json["delayed"]?.bool == true { kind = .delayed }
    source = json["source"]?.int
  }

  func write(into object: inout JSONWriter) {
    object.member("id", queue.text)
    object.member("name", name)
    object.member("segment", number)
    if holdsResults { object.member("hold", true) }
    if kind == .delayed { object.member("delayed", true) }
    object.member("source", ifPresent: source)
    object.member("options", optionsDigest)
  }
}
