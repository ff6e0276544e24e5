import HTTP
import Loop
import Net
import TLS

/// A record of the events that a handler observed, for the test to inspect.
final class Notes: @unchecked Sendable {
  // Guarded by: the loop's thread.
  var events: [String] = []
  var left = 0
  var exchanges: [HTTPExchange] = []
}

/// An `HTTPHandler` that calls a closure.
private final class Closure: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let body: (HTTPExchange) -> Void
  init(_ body: @escaping (HTTPExchange) -> Void) { self.body = body }
  func handle(_ exchange: HTTPExchange) { body(exchange) }
  func accepts(redirectMark: String) -> Bool { true }
}

func withServer(
  names: [String] = [], limits: HTTPServerLimits = HTTPServerLimits(), security: TLSContext? = nil,
  _ handler: @escaping @Sendable (HTTPExchange) -> Void,
  _ body: @escaping @Sendable (HTTPServer, EventLoop) async throws -> Void
) async throws {
  let loop = try EventLoop.start(name: "server")
  defer { loop.stop() }
  try await loop.spawn { () async throws in
    let address = SocketAddress(ip: "127.0.0.1", port: 0)!
    let server = try HTTPServer(
      loop: loop, address: address, hostNames: names, limits: limits, tls: security, handler: Closure(handler))
    defer { server.close() }
    try await body(server, loop)
  }.value
}

/// A handler that responds with the request's method, path and body, followed by "!".
let echo: @Sendable (HTTPExchange) -> Void = { exchange in
  exchange.collectBody(upTo: 100_000) { result in
    switch result {
    case .success(let body):
      exchange.respond(
        status: 200, body: Array("\(exchange.request.method) \(exchange.request.path) ".utf8) + body + [33])
    case .failure(let error): exchange.respond(error)
    }
  }
}

extension HTTPExchange {
  /// Returns the whole request body; the async form of `collectBody`.
  func body(upTo limit: Int) async throws -> [UInt8] {
    let result = await withUnsafeContinuation { (continuation: UnsafeContinuation<Result<[UInt8], HTTPError>, Never>) in
      collectBody(upTo: limit) { continuation.resume(returning: $0) }
    }
    return try result.get()
  }

  /// Suspends while the response is congested. Returns false if the client has disconnected.
  func writable() async -> Bool {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      onDrain { continuation.resume() }
    }
    return isOpen
  }
}
