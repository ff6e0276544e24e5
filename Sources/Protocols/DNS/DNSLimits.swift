/// The bounds of one resolver. Each event loop has its own.
package enum DNSLimits {
  /// Callers that wait for a name.
  package static let waiters = 200_000
  /// Names with queries in flight. Times two families and `idsPerQuery`, they leave most query ids free.
  static let activeLookups = 4096
  /// Transmissions of one query whose responses are still accepted.
  static let idsPerQuery = 3
  /// Concurrent calls of `getaddrinfo`.
  package static let systemLookups = 32
  package static let tcpConnections = 2
  /// As glibc's `MAXNS`.
  package static let nameServers = 3
  static let searchDomains = 32
  static let addressesPerFamily = 64
  static let recordsPerResponse = 256
  static let aliases = 16

  static let cacheEntries = 16_384
  static let ttl: ClosedRange<Duration> = .seconds(1)...(.seconds(3600))
  /// Short, because users create a missing record and try again.
  static let longestNegativeTTL: Duration = .seconds(30)
  /// For a negative response without an SOA record.
  static let defaultNegativeTTL: Duration = .seconds(5)
  /// For timeouts, SERVFAIL and REFUSED.
  static let failureTTL: Duration = .seconds(2)
  /// How long the files in /etc are assumed to be unchanged.
  package static let configurationTTL: Duration = .seconds(5)

  /// Queries that the name servers are given at a time.
  static let window = 4.0...512.0
  static let initialWindow = 64.0
  /// An unanswered query gives up its slot in the window after this, so that silent names block no others.
  static let slotTime: Duration = .milliseconds(250)
  /// Doubles with each retransmission to the same server.
  static let retransmission: Duration = .seconds(1)
  static let longestQuery: Duration = .seconds(30)
  /// The wait for one address family once the other has addresses: enough for one retransmission.
  static let secondFamily: Duration = .milliseconds(1500)
  /// A search that meets a timeout later than this ends there.
  static let searchTime: Duration = .seconds(10)
  /// The pause after all servers have rejected a query, doubling from the lower bound.
  static let backoff: ClosedRange<Duration> = .milliseconds(50)...(.seconds(1))
  /// Rounds for a refused query. Under load a refusal probably means overload; otherwise it is the server's policy.
  static let refusals = (idle: 3, loaded: 12)
  /// So many concurrent queries count as load, for so long.
  static let load = (queries: 8, time: Duration.seconds(5))
  /// How long a name server that responds to nothing is asked last.
  static let demotion: Duration = .seconds(30)
}
