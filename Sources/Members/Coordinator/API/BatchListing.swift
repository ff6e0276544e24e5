import Batch
import Clockwork
import JSON
import Loop
import Net

/// A page of `GET /batches` in the making: ended ones are read from the disk, one after another, and a search for few
/// among very many takes several turns of the loop.
///
/// Guarded by: the loop's thread; each turn hands it to the next.
final class BatchListing: @unchecked Sendable {
  private let exchange: HTTPExchange
  private let registry: BatchBook
  private let renderer: BatchRenderer
  private let state: String?
  private let includesSegments: Bool
  private let limit: Int
  /// Where the search goes on: before this one.
  private var place: UUIDv7?
  private var ids: [UUIDv7] = []
  private var documents: [[UInt8]] = []
  private var hasMore = false

  init(
    _ exchange: HTTPExchange, _ registry: BatchBook, _ renderer: BatchRenderer, state: String?, segments: Bool,
    limit: Int, after: UUIDv7?
  ) {
    includesSegments = segments
    self.exchange = exchange
    self.registry = registry
    self.renderer = renderer
    (self.state, self.limit, place) = (state, limit, after)
  }

  /// One more than is shown tells whether there are more.
  func go() {
    guard exchange.isOpen else { return }
    let (found, last) = registry.list(
      before: place, state: state, segments: includesSegments, upTo: limit + 1 - ids.count,
      looks: CoordinatorLimits.batchesSwept)
    ids += found
    place = last
    if ids.count <= limit, last != nil { return exchange.loop.execute { self.go() } }
    hasMore = ids.count > limit
    describeNext()
  }

  private func describeNext() {
    guard exchange.isOpen else { return }
    guard documents.count < min(limit, ids.count) else { return answer() }
    registry.find(ids[documents.count]) { [self] batch in
      guard let batch else {
        // Dropped since it was found, or it cannot be read now.
        guard registry.isShelved(ids[documents.count]) else {
          ids.remove(at: documents.count)
          return later()
        }
        // One that cannot be read must not hide the others.
        documents.append(BatchDocument.unreadable(ids[documents.count]))
        return later()
      }
      documents.append(renderer.bytes(of: batch))
      later()
    }
  }

  /// Not from within the call: a thousand of them would stand upon each other.
  private func later() { exchange.loop.execute { self.describeNext() } }

  private func answer() {
    var writer = JSONWriter()
    writer.object { page in
      page.array("batches") { array in for document in documents { array.value(JSONValue(trusted: document[...])) } }
      if hasMore, let last = documents.indices.last { page.member("next", ids[last].text) }
    }
    exchange.respond(json: writer.bytes)
  }
}
