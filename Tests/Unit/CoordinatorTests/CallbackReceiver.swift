import Contract
import HTTP
import JSON
import Loop
import Net
import Testing

/// A webhook server that records the callbacks for ended batches. It runs on its own event loop, so it outlives the
/// coordinators of a test.
///
/// Guarded by: the thread of the receiver's loop.
final class CallbackReceiver: HTTPHandler, @unchecked Sendable {
  struct Call: Sendable {
    let method: String
    let target: String
    let headers: HTTPHeaders
    let body: [UInt8]

    var json: JSONValue { get throws { try JSONValue.parse(body) } }
  }

  private let loop: EventLoop
  private var server: HTTPServer!
  private var calls: [Call] = []
  /// The statuses of the next responses. Once these are used up, every response is 204.
  private var statuses: [Int]
  /// The `Retry-After` value of 5xx responses.
  private let retryAfter: String?
  /// Requests that get no response until `release`. Nil if the receiver responds at once.
  private var held: [HTTPExchange]?

  private init(_ loop: EventLoop, _ statuses: [Int], _ retryAfter: String?, holds: Bool) throws {
    self.loop = loop
    self.statuses = statuses
    self.retryAfter = retryAfter
    held = holds ? [] : nil
    server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: self)
  }

  /// Runs a test body with a new receiver. `statuses` lists the statuses of the first responses. If `holds` is true,
  /// the receiver withholds all responses until `release`.
  static func run(
    _ statuses: [Int] = [], retryAfter: String? = nil, holds: Bool = false,
    _ test: (CallbackReceiver) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "receiver")
    defer { loop.stop() }
    let receiver = try await loop.spawn { try CallbackReceiver(loop, statuses, retryAfter, holds: holds) }.value
    do {
      try await test(receiver)
      await receiver.close()
    } catch {
      await receiver.close()
      throw error
    }
  }

  private func close() async { _ = await loop.spawn { self.server.close() }.result }

  var url: String { "http://\(server.localAddress)/ended?of=shop" }

  /// Returns the calls so far, and checks that each body matches the `Batch` schema of `/openapi.json`.
  func received() async -> [Call] {
    let calls = await loop.spawn { self.calls }.value
    for call in calls { #expect(DescribedAPI.coordinator.faults(of: call.body, as: "Batch") == []) }
    return calls
  }

  /// Responds to all held requests, and stops holding later ones.
  func release() async {
    _ = await loop.spawn {
      for exchange in self.held ?? [] { exchange.respond(status: 204) }
      self.held = nil
    }.result
  }

  func handle(_ exchange: HTTPExchange) {
    exchange.collectBody(upTo: 1 << 20) { [self] result in
      guard case .success(let body) = result else { return }
      let request = exchange.request
      calls.append(Call(method: request.method, target: request.target, headers: request.headers, body: body))
      if held != nil {
        held?.append(exchange)
      } else {
        let status = statuses.isEmpty ? 204 : statuses.removeFirst()
        var headers: HTTPHeaders = status / 100 == 3 ? ["Location": "/elsewhere"] : [:]
        if status / 100 == 5, let retryAfter { headers.add("Retry-After", retryAfter) }
        exchange.respond(status: status, headers: headers)
      }
    }
  }
}
