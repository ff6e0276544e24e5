/// What all requests of one client share.
package struct HTTPClientConfiguration: Sendable {
  /// Requests under way to one host and port; more wait their turn.
  package var maxConnectionsPerHost = 256
  /// Where several clients have divided a limit on each host: what was left over.
  package var sharedSlots: SharedSlots?
  /// Requests under way in all, and kept-alive connections; more wait their turn, hosts by turns.
  package var maxConnections = 10_000
  /// What collected bodies may take while they come, shared with other clients; nil: no bound but each one's own.
  package var bodies: BodyBudget?
  /// Whether requests may wait for busy connections to save dials: good for throughput, bad for latency.
  package var prefersReuse = false
  /// Backpressure from the consumer of the responses: while it returns true, requests wait for a connection.
  package var isCongested: (@Sendable () -> Bool)?
  /// Sent where the request has no `User-Agent` of its own; nil: none.
  package var userAgent: String? = "ignareo"
  package enum Engines: Sendable, CaseIterable {
    /// libcurl for everything.
    case libcurl
    /// Beside it the loop's own for the common case.
    case both
  }

  /// For tests and measurements, which run each engine by itself.
  package var engines = Engines.both
  /// A PEM file of the certificate authorities that are believed; nil: there are none.
  package var authoritiesFile = AuthorityFiles.system

  /// Where requests may go; nil: anywhere.
  package var targets: TargetGuard?

  /// Plain HTTP/1.1 requests go to this process's own listeners: see `SocketAddress.inProcess`.
  package var isInProcess = false

  package init() {}
}
