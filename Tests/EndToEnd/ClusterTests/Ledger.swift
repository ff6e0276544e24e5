import HTTP
import Loop
import Net

/// An HTTP server that tasks send requests to, so that a test can count how often each task really ran. The last path
/// segment of a request is its task's index. The server is independent of the cluster.
final class Ledger: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  let loop: EventLoop
  private var server: HTTPServer!
  private let delay: Duration
  /// The number of requests received, by task index.
  private(set) var counts: [Int: Int] = [:]
  private(set) var total = 0
  /// The source IP address of each request, by task index.
  private(set) var callers: [Int: [String]] = [:]
  /// Requests whose responses are being withheld. Nil unless `hold` is in effect.
  private var held: [HTTPExchange]?

  /// Starts a server on its own event loop, runs `body` on that loop, and closes the server afterward, even if `body`
  /// throws.
  ///
  /// - Parameters:
  ///   - delay: the wait before each response, during which a test may kill the requesting node.
  ///   - host: the address to listen on.
  static func open(
    delay: Duration, host: String = "127.0.0.1", _ body: @escaping @Sendable (Ledger) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "ledger")
    defer { loop.stop() }
    try await loop.spawn {
      let ledger = try Ledger(loop, delay: delay, host)
      defer { ledger.server.close() }
      try await body(ledger)
    }.value
  }

  private init(_ loop: EventLoop, delay: Duration, _ host: String) throws {
    self.loop = loop
    self.delay = delay
    server = try HTTPServer(loop: loop, address: SocketAddress(ip: host, port: 0)!, handler: self)
  }

  var url: String { "http://\(server.localAddress)" }

  func handle(_ exchange: HTTPExchange) {
    guard let index = exchange.request.pathSegments.last.flatMap({ Int($0) }) else {
      return exchange.respond(status: 404)
    }
    counts[index, default: 0] += 1
    total += 1
    callers[index, default: []].append(exchange.peer.ip)
    if held != nil {
      held?.append(exchange)
    } else {
      loop.schedule(after: delay) { Self.respond(exchange) }
    }
  }

  private static func respond(_ exchange: HTTPExchange) { exchange.respond(json: Array("{}".utf8)) }

  // MARK: Withholding responses

  /// Withholds the responses to all further requests, until `respondToHeld` or `release` is called.
  func hold() { held = held ?? [] }

  /// Responds to the requests held so far, and keeps holding later ones.
  func respondToHeld() {
    for exchange in held ?? [] { Self.respond(exchange) }
    held = []
  }

  /// Responds to all held requests and stops holding new ones.
  func release() {
    respondToHeld()
    held = nil
  }
}
