package import HTTP
import Loop

/// The limits and timeouts of an `HTTPServer`. A number in parentheses is the HTTP status sent when that limit is
/// exceeded.
package struct HTTPServerLimits: Sendable {
  /// The size limits for lines, the header section and chunk framing (400, 414 or 431).
  package var message = HTTPLimits()
  /// The maximum number of concurrent connections, including closing ones that are still sending their last response.
  /// Further connections wait or get 503. The default is at most half of the file descriptor limit, so that descriptors
  /// remain for gossip and outgoing connections.
  package var maxConnections = min(Self.defaultMaxConnections, ProcessSetup.openFileLimit / 2)
  /// The default for `maxConnections` if the file descriptor limit is high enough.
  static let defaultMaxConnections = 20_000
  /// How long a new connection waits for a slot when all connections are busy, before it gets 503. It is also the time
  /// that a new connection has to send its first request before it can be evicted as idle.
  package var acceptTimeout: Duration = .seconds(2)
  /// The maximum number of connections per client address: half of the total, so that one client cannot lock out the
  /// others (503). It applies only if authentication is enabled, and loopback addresses are exempt.
  package var maxConnectionsPerAddress: Int { max(1, maxConnections / 2) }
  /// The maximum number of connections in lingering close, which wait for the client to read the last response and
  /// close its side. They include rejected connections, and do not count toward `maxConnections`. Further ones are
  /// closed immediately, which can cause the client to lose the last response.
  package var maxLingeringConnections = min(2_500, ProcessSetup.openFileLimit / 16)
  /// The maximum time from the first byte of a request to the end of its head (408).
  package var headTimeout: Duration = .seconds(10)
  /// The time within which `bodyBytesPerTimeout` bytes or the end of the body must arrive while the handler is reading
  /// (408). Without this minimum rate, a client could hold a connection indefinitely by trickling bytes.
  package var bodyTimeout: Duration = .seconds(30)
  /// The number of body bytes that must arrive to restart `bodyTimeout`.
  package var bodyBytesPerTimeout = 512
  /// The keep-alive timeout between requests. The connection is closed without a response.
  package var idleTimeout: Duration = .seconds(75)
  /// How long a client may read none of its response before the connection is closed.
  package var writeTimeout: Duration = .seconds(60)
  /// The number of bytes of pipelined requests buffered while an earlier request is handled. Beyond it, reading pauses.
  package var maxPipelinedBytes = 65_536
  /// The memory budget, across all connections, for request bodies and WebSocket messages that are buffered until they
  /// are complete or processed (503, or close code 1013 for a WebSocket).
  package var maxBufferedBytes = 268_435_456
  /// The maximum number of unread body bytes discarded to keep a connection alive after the handler has responded.
  /// Beyond it, the connection is closed.
  package var maxDiscardedBytes = 262_144
  /// The limits for connections upgraded to WebSocket. They replace the timeouts above.
  package var webSocket = WebSocketConnectionLimits()

  package init() {}

  /// Creates the default limits, with `maxBufferedBytes` capped at a quarter of `memory`. The cap is at least 64 MiB,
  /// so that one request body of the maximum size always fits.
  ///
  /// - Parameter memory: the process's memory budget in bytes.
  package init(memory: Int) { maxBufferedBytes = min(maxBufferedBytes, max(64 << 20, memory / 4)) }

  /// A hint for the "too many connections" response if the open file limit is what caps `maxConnections`; otherwise
  /// empty.
  var fileLimitHint: String {
    guard maxConnections < Self.defaultMaxConnections, maxConnections == ProcessSetup.openFileLimit / 2 else {
      return ""
    }
    return " (its open file limit is \(ProcessSetup.openFileLimit); run `ulimit -n 65536` before starting it)"
  }
}
