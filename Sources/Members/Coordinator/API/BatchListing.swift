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
  private let registry: BatchRegistry
  private let renderer: BatchRenderer
  private let isMatch: (UUIDv7) -> Bool
  private let limit: Int
  /// The scan continues with the batches that are older than this ID.
  private var cursor: UUIDv7?
  private var ids: [UUIDv7] = []
  private var documents: [[UInt8]] = []
  private var hasMore = false

  init(
    _ exchange: HTTPExchange, _ registry: BatchRegistry, _ renderer: BatchRenderer, limit: Int, after: UUIDv7?,
    where isMatch: @escaping (UUIDv7) -> Bool
  ) {
    self.exchange = exchange
    self.registry = registry
    self.renderer = renderer
    self.isMatch = isMatch
    self.limit = limit
    cursor = after
  }

  /// Collects the IDs for the page, plus one more to find out whether another page follows.
  func scan() {
    guard exchange.isOpen else { return }
    let (matches, nextCursor) = registry.list(
      before: cursor, upTo: limit + 1 - ids.count, maxScanned: CoordinatorLimits.batchesScannedPerTurn,
      where: isMatch)
    ids += matches
    cursor = nextCursor
    // The page is not full and older batches remain to be scanned.
    if ids.count <= limit, nextCursor != nil { return exchange.loop.execute { self.scan() } }
    hasMore = ids.count > limit
    renderNext()
  }

  /// Renders the next batch of the page. `documents` parallels `ids`, so `documents.count` is the next index.
  private func renderNext() {
    guard exchange.isOpen else { return }
    guard documents.count < min(limit, ids.count) else { return respond() }
    registry.find(ids[documents.count]) { [self] batch in
      guard let batch else {
        // The batch was deleted after the scan, or currently cannot be read.
        guard registry.isEvicted(ids[documents.count]) else {
          ids.remove(at: documents.count)
          return scheduleRenderNext()
        }
        // Use a placeholder, so that one unreadable batch does not fail the page.
        documents.append(BatchDocument.unreadable(ids[documents.count]))
        return scheduleRenderNext()
      }
      documents.append(renderer.bytes(of: batch))
      scheduleRenderNext()
    }
  }

  /// Continues in a later event loop iteration, because direct recursion could nest a thousand calls deep.
  private func scheduleRenderNext() { exchange.loop.execute { self.renderNext() } }

  private func respond() {
    var writer = JSONWriter()
    writer.object { page in
      page.array("batches") { array in for document in documents { array.value(JSONValue(trusted: document[...])) } }
      if hasMore, let last = documents.indices.last { page.member("next", ids[last].text) }
    }
    exchange.respond(json: writer.bytes)
  }
}
