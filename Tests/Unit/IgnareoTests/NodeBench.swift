import Clockwork
import Contract
import Gossip
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// A test fixture: a standalone node on its own event loops, and an HTTP client for it. The test and the client run on
/// the first loop.
final class NodeBench: @unchecked Sendable {
  // Guarded by: the first loop's thread.
  let service: NodeService
  let client: HTTPClient
  let url: String
  /// The OpenAPI description that requests and responses are validated against.
  let described: DescribedAPI
  private(set) var drainRequests = 0
  /// The reason why the running node is not ready for work, or nil if it is ready.
  var unready: String?

  var loop: EventLoop { service.loop }
  var pool: TaskPool { service.pool }

  fileprivate init(_ loops: [EventLoop], capacity: Int, types: TaskTypes, shards: ShardRegistry.Bounds) throws {
    service = NodeService(loops: loops, capacity: capacity, types: types, shards: shards, log: .silent)
    client = HTTPClient(loop: loops[0])
    described = try DescribedAPI.of(types)
    url = "http://\(try service.listen(SocketAddress(ip: "127.0.0.1", port: 0)!))"
  }

  fileprivate func serve() {
    service.serve(
      NodeAPI.ProcessHooks(
        status: { [service] in service.status(name: "bench", version: "1.2.3") },
        metrics: { [service] in service.write(into: &$0) },
        nodes: { $0.respond(json: NodesReport(members: [], loads: [:]).json()) },
        node: { $0.respond(json: member($1)) },
        nodeDrain: { $0.respond(status: 202, json: Array(#"{"name":"\#($1)","status":"draining"}"#.utf8)) },
        keys: { $0.respond(json: Array(#"{"ok":true,"keys":[],"members":[]}"#.utf8)) },
        unreadyReason: { [unowned self] in unready },
        drain: { [unowned self] in drainRequests += 1 }))
  }

  struct Response {
    let status: Int
    let headers: HTTPHeaders
    let json: JSONValue
  }

  /// Sends a request and returns its JSON response. Validates both against `/openapi.json`.
  func ask(
    _ method: String = "GET", _ path: String, _ body: String? = nil, type: String? = "application/json",
    sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> Response {
    var request = HTTPClientRequest(url + path, method: method)
    if let body {
      request.body = .bytes(Array(body.utf8))
      if let type { request.headers.add("Content-Type", type) }
    }
    let response = try await client.fetch(request)
    let observed = DescribedAPI.Response(
      method: method, path: path, status: response.status, headers: response.headers, body: response.body)
    let violations =
      described.violations(of: observed)
      + described.faults(inRequest: Array((body ?? "").utf8), as: type, of: observed)
    #expect(violations == [], "\(method) \(path)", sourceLocation: sourceLocation)
    let json = method == "HEAD" || response.status == 204 ? JSONValue.null : try JSONValue.parse(response.body)
    return Response(status: response.status, headers: response.headers, json: json)
  }

  /// Submits one task and returns its URL path.
  func add(_ task: String) async throws -> String {
    let response = try await ask("POST", "/tasks", task)
    #expect(response.status == 202)
    return try #require(response.json.at(pointer: "/tasks/0/href")?.string)
  }
}

/// Returns a `GET /nodes/{name}` response body for a member called `name`.
private func member(_ name: String) -> [UInt8] {
  var writer = JSONWriter()
  writer.object {
    $0.member("name", name)
    for (key, text) in [("role", "node"), ("state", "alive"), ("gossip", "127.0.0.1:7946")] { $0.member(key, text) }
    $0.member("incarnation", 1)
    $0.member("since", WallClock.now.rfc3339)
    $0.object("tags") { _ in }
  }
  return writer.bytes
}

/// Starts a node, runs `body` on the node's first event loop, and shuts the node down.
///
/// - Parameter serves: if false, the node stays in its startup phase and is not ready.
func withNode(
  loops: Int = 1, capacity: Int = 100, types: TaskTypes = .builtIn, serves: Bool = true,
  shards: ShardRegistry.Bounds = ShardRegistry.Bounds(),
  _ body: @escaping @Sendable (NodeBench) async throws -> Void
) async throws {
  let loops = try (0..<loops).map { try EventLoop.start(name: "node-test-\($0)") }
  defer { loops[0].stop() }
  try await loops[0].spawn {
    let bench = try NodeBench(loops, capacity: capacity, types: types, shards: shards)
    if serves { bench.serve() }
    let result: Result<Void, any Error>
    do { result = .success(try await body(bench)) } catch { result = .failure(error) }
    bench.client.close()
    await bench.service.close()
    try result.get()
  }.value
}

/// A mock web server for tasks to call. It responds through the test's closure, records each request, and counts
/// aborted exchanges.
final class Website: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private var server: HTTPServer!
  private let handler: (Website, HTTPExchange) -> Void
  private(set) var requests: [String] = []
  private(set) var aborted = 0

  init(_ loop: EventLoop, _ handler: @escaping (Website, HTTPExchange) -> Void) throws {
    self.handler = handler
    server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: self)
  }

  var authority: String { "\(server.localAddress)" }
  func url(_ path: String = "/") -> String { "http://\(authority)\(path)" }
  func close() { server.close() }

  func accepts(redirectMark: String) -> Bool { true }

  func handle(_ exchange: HTTPExchange) {
    requests.append("\(exchange.request.method) \(exchange.request.target)")
    exchange.onAbort { [self] in aborted += 1 }
    handler(self, exchange)
  }
}
