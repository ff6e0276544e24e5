import HTTP
package import JSON
import Net

/// Reads a queue's results page by page, and acknowledges them. A cursor is the opaque position after a page.
package struct QueueClient: Sendable {
  package typealias Page = (results: [JSONValue], cursor: String)

  /// The long-poll timeout. It is shorter than `CoordinatorClient.streamIdleTimeout`, so that a frozen coordinator is
  /// detected.
  private static let waitSeconds = 5
  /// The maximum size of a page, whose last result alone may have 256 MiB.
  private static let maxPageBytes = 300 << 20

  private let client: CoordinatorClient
  package let path: String

  package init(_ client: CoordinatorClient, name: String) {
    self.client = client
    path = "/queues/\(name)"
  }

  /// - Parameters:
  ///   - cursor: nil to start at the oldest result.
  ///   - waits: whether to wait a few seconds for a result before returning an empty page.
  package func page(after cursor: String?, waits: Bool) async throws(ClientError) -> Page {
    let query = "wait=\(waits ? Self.waitSeconds : 0)" + (cursor.map { "&after=\(PercentEncoding.encoded($0))" } ?? "")
    var request = client.request("\(path)/results?\(query)")
    request.timeout = nil
    request.idleTimeout = CoordinatorClient.streamIdleTimeout
    request.maxBodyBytes = Self.maxPageBytes
    let body = try await client.send(request).body
    // A result may be nested as deeply as a task, and the page adds more levels.
    guard let page = try? JSONValue.parse(body, depthLimit: 2 * JSONLimits.depth),
      let results = page["results"]?.elements, let next = page["cursor"]?.string
    else { throw .notACoordinator(client.group.preferred) }
    return (results, next)
  }

  /// Makes the queue keep the results after `cursor` for the consumer with this name, and no earlier ones.
  package func acknowledge(_ cursor: String, name: String) async throws(ClientError) {
    let body = JSONValue.object {
      $0.member("cursor", cursor)
      $0.member("name", name)
    }
    _ = try await client.send(client.request("\(path)/ack", method: "POST", json: body))
  }
}
