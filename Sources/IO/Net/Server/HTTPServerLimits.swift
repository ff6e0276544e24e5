package import HTTP
import Loop

/// The limits and timeouts of an `HTTPServer`. A number in parentheses is the HTTP status sent when that limit is
/// exceeded.
package struct HTTPServerLimits: Sendable {
  /// The size limits for lines, the header section and chunk framing (400, 414 or 431).
  package var message = HTTPLimits()
  /// The maximum number of concurrent connections, including closing ones that are still sending their last response.
  /// Further connections wait for up to `acceptTimeout`, and then get 503. The default is at most half of the file
  /// descriptor limit, so that descriptors remain for the cluster membership protocol and outgoing connections.
  package var maxConnections = min(Self.defaultMaxConnections, ProcessSetup.openFileLimit / 2)
  /// The default for `maxConnections` if the file descriptor limit is high enough.
  static let defaultMaxConnections = 20_000
  /// How long new connections wait in the listen backlog while the server is at `maxConnections`, before they get 503.
  ///
  /// It is also a grace period. A full server closes idle connections to admit new ones, but spares a connection that
  /// has not yet sent a request until it has been open this long.
  package var acceptTimeout: Duration = .seconds(2)
  /// The maximum number of connections per client address: half of the total, so that one client cannot lock out the
  /// others (503). It applies only if authentication is enabled, and loopback addresses are exempt.
  package var maxConnectionsPerAddress: Int { max(1, maxConnections / 2) }
  /// The maximum number of connections in lingering close, in which the server waits for the client to read the last
  /// response and close its side. This count includes rejected connections, and is separate from `maxConnections`.
  /// Beyond the limit, a connection is closed without lingering, which can cause the client to lose the last response.
  package var maxLingeringConnections = min(2_500, ProcessSetup.openFileLimit / 16)
  /// The maximum time from the first byte of a request to the end of its head, the request line and headers (408).
  package var headTimeout: Duration = .seconds(10)
  /// The time within which `bodyBytesPerTimeout` bytes or the end of the request body must arrive (408). It applies
  /// only while the handler is reading the body. Without this minimum rate, a client could hold a connection
  /// indefinitely by trickling bytes.
  package var bodyTimeout: Duration = .seconds(30)
  /// The number of body bytes that must arrive to restart `bodyTimeout`.
  package var bodyBytesPerTimeout = 512
  /// The keep-alive timeout between requests. When it expires, the connection is closed without a response.
  package var idleTimeout: Duration = .seconds(75)
  /// How long a client may read none of its response before the connection is closed.
  package var writeTimeout: Duration = .seconds(60)
  /// How long a response may be silent after its client has half-closed the connection, before the client is probed.
  package var halfCloseTimeout: Duration = .seconds(1)
  /// A TCP proxy may accept two writes before it resets the connection of a client that has left.
  static let maxHalfCloseProbes = 3
  /// The maximum number of bytes of pipelined requests that are buffered while an earlier request is handled. At this
  /// limit, the server pauses reading from the connection.
  package var maxPipelinedBytes = 65_536
  /// The memory budget, across all connections, for request bodies and WebSocket messages that are buffered until they
  /// are complete or processed (503, or close code 1013 for a WebSocket).
  package var maxBufferedBytes = 268_435_456
  /// The memory budget, across all connections, for responses that are not sent yet (see `ResponseBudget`).
  package var maxUnsentBytes = 268_435_456
  /// A response of up to this size never waits for that budget, so slow readers of large values delay no ordinary
  /// request.
  package static let smallResponseBytes = 1 << 20
  /// How long a larger response waits for it (503). That is several times `writeTimeout`, because the clients of all
  /// earlier responses may have stopped reading.
  package var responseWait: Duration = .seconds(300)
  /// The maximum amount of unread request body that the server reads and discards after the handler has responded, so
  /// that the connection can be reused. If more remains, the connection is closed.
  package var maxDiscardedBytes = 262_144
  /// The limits for connections upgraded to WebSocket. They replace the timeouts above.
  package var webSocket = WebSocketConnectionLimits()

  package init() {}

  /// Creates the default limits, but lowers `maxBufferedBytes` to a quarter of `memory` if that is less than the
  /// default. It is never lowered below 64 MiB, so that one request body of the maximum size always fits. Likewise
  /// lowers `maxUnsentBytes` to an eighth.
  ///
  /// - Parameter memory: the process's memory budget in bytes.
  package init(memory: Int) {
    maxBufferedBytes = min(maxBufferedBytes, max(64 << 20, memory / 4))
    maxUnsentBytes = min(maxUnsentBytes, memory / 8)
  }

  /// Advice to append to the error response that a connection beyond `maxConnections` gets. It is empty unless the file
  /// descriptor limit is what caps `maxConnections`.
  var fileLimitHint: String {
    guard maxConnections < Self.defaultMaxConnections, maxConnections == ProcessSetup.openFileLimit / 2 else {
      return ""
    }
    return " (its open file limit is \(ProcessSetup.openFileLimit); run `ulimit -n 65536` before starting it)"
  }
}
