import Batch
import Clockwork
import JSON

/// `GET /batches/{id}/errors` as JSON.
struct ErrorsDocument {
  private let batch: BatchRecord
  private let errors: ErrorGroups
  /// The most frequent first. Redaction replaces them one for one.
  var groups: [JSONValue]

  init(_ errors: ErrorGroups, of batch: BatchRecord) {
    (self.batch, self.errors) = (batch, errors)
    groups = errors.groups.sorted { $0.count > $1.count }.map(Self.json)
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      ResultEndpoints.write(batch, into: &$0)
      $0.member("failed", errors.count)
      $0.array("groups") { array in for group in groups { array.value(group) } }
      $0.member("others", errors.others)
    }
    return writer.bytes
  }

  private static func json(_ group: ErrorGroups.Group) -> JSONValue {
    .object {
      $0.member("count", group.count)
      $0.member("code", group.code)
      $0.member("host", ifPresent: group.host)
      $0.member("http_status", ifPresent: group.httpStatus)
      $0.member("message", group.message)
      $0.member("first_at", group.firstAt.rfc3339)
      $0.member("last_at", group.lastAt.rfc3339)
      $0.member("nodes", group.nodes)
      $0.array("examples") { examples in for index in group.examples { examples.int(index) } }
    }
  }
}
