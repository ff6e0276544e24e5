package import Clockwork
import JSON

/// Makes a batch a segment of a queue. Each segment repeats the queue's identity, which is stored nowhere else.
package struct QueueMembership: Sendable, Equatable {
  /// The ID of the first segment. A queue may be dropped, and a later one have its name.
  package let queue: UUIDv7
  package let name: String
  /// Whether results stay until they are acknowledged.
  package let holds: Bool
  /// A digest of the options that the queue was created with, some of which may have been changed since.
  package let options: String
  /// Segments are numbered from 1.
  package var number = 1
  /// Released coordinators skip it, and keep only the segment with the highest number open.
  package var kind = SegmentKind.ordinary
  /// The number of the segment whose terms it inherits. Nil, as in released journals, means the one before it.
  package var source: Int?

  package init(queue: UUIDv7, name: String, holds: Bool, options: String) {
    (self.queue, self.name, self.holds, self.options) = (queue, name, holds, options)
  }

  init?(_ json: JSONValue) {
    guard let queue = json["id"]?.string.flatMap({ UUIDv7($0) }), let name = json["name"]?.string,
      let number = json["segment"]?.int, QueueCursor.numbers.contains(number)
    else { return nil }
    self.init(queue: queue, name: name, holds: json["hold"]?.bool ?? false, options: json["options"]?.string ?? "")
    self.number = number
    if json["delayed"]?.bool == true { kind = .delayed }
    source = json["source"]?.int
  }

  func write(into object: inout JSONWriter) {
    object.member("id", queue.text)
    object.member("name", name)
    object.member("segment", number)
    if holds { object.member("hold", true) }
    if kind == .delayed { object.member("delayed", true) }
    object.member("source", ifPresent: source)
    object.member("options", options)
  }
}
