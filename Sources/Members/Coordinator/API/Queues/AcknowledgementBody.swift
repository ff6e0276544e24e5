import Batch
import JSON
import Net

/// The body of `POST /queues/{name}/ack`.
struct AcknowledgementBody {
  /// Nil for the empty cursor, which precedes the oldest result.
  let cursor: QueueCursor?
  let name: String

  init(_ body: [UInt8]) throws(Problem) {
    let page = try? JSONValue.parse(body)
    let text = page?["cursor"]?.string
    cursor = text.flatMap(QueueCursor.init)
    // A consumer may send back the whole page.
    guard cursor != nil || text == "",
      page?.members?.allSatisfy({ ["cursor", "name", "results"].contains($0.key.string) }) == true
    else {
      throw .badRequest(
        "The body must be {\"cursor\":\"…\"} with the cursor of a page of results or \"\", and may have a name.",
        pointer: "/cursor")
    }
    name = page?["name"].map { $0.string ?? "" } ?? NamedCursor.defaultName
    guard NamedCursor.nameBytes.contains(name.utf8.count) else {
      throw .badRequest("name must be a string of 1 to \(NamedCursor.nameBytes.upperBound) bytes.", pointer: "/name")
    }
  }
}
