internal import HTTP
internal import Net

/// Handles `GET /socket`: opens WebSockets over which clients run tasks, and tracks the open sockets. Every message is
/// one JSON object in a text message. Client messages are on the left, and the node's are on the right:
///
/// ```
/// {"register":{"task":"echo","id":"mine"}}    {"registered":{"id":…,"href":…,"submitted_id":"mine"}}
/// {"register":[{task},…]}                     {"registered":[{…},…]}, or an error if none was registered
/// {"cancel":"the task's id"}                  {"cancelled":{"id":…,"href":…,"state":"running"}}
/// any request that fails                      {"error":{"status":400,"detail":…,"pointer":"/register/args",…}}
///                                             {"result":{as GET /tasks/{id}}}, when a task ends
/// ```
///
/// Responses are sent in request order. Results are interleaved with them, and a task's result always follows its
/// `registered` message.
///
/// Guarded by: the event loop of the node's `TaskPool`.
final class SocketEndpoint {
  let pool: TaskPool
  /// Limits the total size of the results that are buffered for slow clients.
  let resultBacklog: WaitingValues
  private var sockets: [ObjectIdentifier: TaskSocket] = [:]
  /// The total size of the results that are buffered for slow clients on all sockets, in bytes.
  var waitingBytes: Int { sockets.values.reduce(0) { $0 + $1.waitingBytes } }

  /// The number of open sockets.
  var count: Int { sockets.count }
  /// The number of sockets that have ever been opened.
  private(set) var opened = 0

  init(pool: TaskPool, resultBacklog: WaitingValues) {
    self.pool = pool
    self.resultBacklog = resultBacklog
  }

  func open(_ exchange: HTTPExchange) {
    guard !pool.isDraining else { return exchange.respond(Problem(PoolRefusal.draining)) }
    do throws(WebSocketHandshake.Rejection) {
      try exchange.openWebSocket { [self] in
        let socket = TaskSocket($0, self, caller: exchange.caller)
        sockets[ObjectIdentifier(socket)] = socket
        opened += 1
        return socket
      }
    } catch {
      exchange.respond(error)
    }
  }

  /// Closes each socket after the last of its pending results has been sent.
  func closeAllGracefully() {
    for socket in Array(sockets.values) { socket.closeGracefully() }
  }

  func forget(_ socket: TaskSocket) { sockets[ObjectIdentifier(socket)] = nil }
}
