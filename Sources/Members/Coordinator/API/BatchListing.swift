import Batch
import Clockwork
import JSON
import Loop
import Net

/// Builds one page of `GET /batches`. Ended batches that were evicted from memory are read from disk one at a time. A
/// search through many batches is spread over several event loop iterations.
///
/// Guarded by: the loop's thread.
final class BatchListing: @unchecked Sendable {
  private let exchange: HTTPExchange
  private let registry: BatchBook
  private let renderer: BatchRenderer
  private let state: String?
  /// Whether to list segments, the batches that make up a queue.
  private let includesSegments: Bool
  private let limit: Int
  /// The scan continues with the batches that are older than this ID.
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

  /// Collects the IDs for the page, plus one more to find out whether another page follows.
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
        // The batch was deleted after the scan, or currently cannot be read.
        guard registry.isShelved(ids[documents.count]) else {
          ids.remove(at: documents.count)
          return later()
        }
        // Use a placeholder, so that one unreadable batch does not fail the page.
        documents.append(BatchDocument.unreadable(ids[documents.count]))
        return later()
      }
      documents.append(renderer.bytes(of: batch))
      later()
    }
  }

  /// Continues in a later event loop iteration, because direct recursion could nest a thousand calls deep.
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
