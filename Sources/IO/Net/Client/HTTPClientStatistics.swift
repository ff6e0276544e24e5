/// Request and connection statistics of one `HTTPClient`, or the sum over several clients.
package struct HTTPClientStatistics: Sendable, Equatable {
  /// The connection counts of one of the client's two engines: its built-in HTTP/1.1 implementation or libcurl.
  package struct Connections: Sendable, Equatable {
    /// The number of open connections, idle ones included.
    package var open = 0
    /// The total number of connections ever opened.
    package var opened = 0
  }

  /// The number of requests in flight. Each holds a connection slot: one unit of the client's limit on concurrent
  /// requests.
  package var running = 0
  /// The number of requests that have no connection slot yet, for example because they are waiting for DNS.
  package var waiting = 0
  /// The total number of requests ever started.
  package var started = 0
  /// The connections of the built-in HTTP/1.1 engine.
  package var builtIn = Connections()
  /// The connections of the libcurl engine.
  package var libcurl = Connections()
  /// The number of failed requests, by error code.
  package var errors: [HTTPClientError.Code: Int] = [:]

  package init() {}

  package var openConnections: Int { builtIn.open + libcurl.open }

  package static func += (sum: inout HTTPClientStatistics, part: HTTPClientStatistics) {
    sum.running += part.running
    sum.waiting += part.waiting
    sum.started += part.started
    sum.builtIn.open += part.builtIn.open
    sum.builtIn.opened += part.builtIn.opened
    sum.libcurl.open += part.libcurl.open
    sum.libcurl.opened += part.libcurl.opened
    sum.errors.merge(part.errors, uniquingKeysWith: +)
  }
}
