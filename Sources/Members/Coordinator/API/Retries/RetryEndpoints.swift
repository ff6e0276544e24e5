import Batch
import Clockwork
import HTTP
import JSON
import Net

/// Serves the requests that read which tasks of a batch were retried, or would be.
///
/// Guarded by: the loop's thread.
struct RetryEndpoints {
  private static let maxBatchesPerPage = 1_000

  private let registry: BatchRegistry
  private let retries: RetryRegistry
  private let chooser: RetryChooser

  init(registry: BatchRegistry, retries: RetryRegistry, chooser: RetryChooser) {
    self.registry = registry
    self.retries = retries
    self.chooser = chooser
  }

  func preview(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    try chooser.withChoice(of: batch, exchange) { RetryPreview(of: batch, $0, exchange).read() }
  }

  /// Serves `GET /batches/{id}/retries`, which lists the batches that retried tasks of the source batch. Each entry has
  /// links, which map runs of task indexes in the source to indexes in the retry.
  ///
  /// A retry usually outlives its source, so the source batch may already have been deleted.
  func list(of source: UUIDv7?, _ exchange: HTTPExchange) throws(Problem) {
    let all = source.map { retries.retries(of: $0, for: exchange.caller?.name) } ?? []
    guard let source, registry.contains(source) || !all.isEmpty else { throw .noBatch(exchange.request.path) }
    var remaining = all.filter { registry.contains($0.id) }[...]
    if let text = RequestQuery(exchange)["after"] {
      guard let after = UUIDv7(text) else { throw .badParameter("after", text, "a batch ID") }
      remaining = remaining.drop { $0.id <= after }
    }
    // End the page early once its links contain too many runs. The first entry is always included.
    var runs = 0
    let page = remaining.prefix(Self.maxBatchesPerPage).prefix { entry in
      defer { runs += entry.record.links.reduce(0) { $0 + $1.runCount } }
      return runs < RetryLink.maxRunsPerBatch
    }
    var writer = JSONWriter()
    writer.object { object in
      object.array("retries") { array in
        for (id, record) in page {
          array.object { entry in
            entry.member("id", id.text)
            entry.array("links") { for link in record.links { $0.value(link.json) } }
          }
        }
      }
      if page.count < remaining.count { object.member("next", ifPresent: page.last?.id.text) }
    }
    exchange.respond(json: writer.bytes)
  }
}
