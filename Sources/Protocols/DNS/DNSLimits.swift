/// The limits and timeouts of the DNS resolver. They apply per resolver, and each event loop has its own resolver.
package enum DNSLimits {
  /// The maximum number of callers waiting for a lookup.
  package static let maxWaiters = 200_000
  /// The maximum number of host names with queries in flight. Each name uses at most `maxIDsPerQuery` query IDs for
  /// each of two address families, so most 16-bit IDs stay free and a random unused one is quick to find.
  static let maxActiveLookups = 4096
  /// The maximum number of DNS header IDs that one query holds at a time. Each retransmission uses a new ID. At the
  /// limit, the query still retransmits, but forgets one earlier ID and ignores any response to it.
  static let maxIDsPerQuery = 3
  /// The maximum number of concurrent `getaddrinfo` calls.
  package static let maxSystemLookups = 32
  /// The maximum number of concurrent queries over TCP, each on its own connection.
  package static let maxTCPConnections = 2
  /// The maximum number of name servers, the same as glibc's `MAXNS`.
  package static let maxNameServers = 3
  /// The maximum number of search domains read from resolv.conf.
  static let maxSearchDomains = 32
  /// The maximum number of addresses kept from one response, or for one name in /etc/hosts.
  static let maxAddressesPerFamily = 64
  /// The maximum number of records parsed from each section of a response.
  static let maxRecordsPerSection = 256
  /// The maximum length of a CNAME chain.
  static let maxCNAMEChainLength = 16

  static let maxCacheEntries = 16_384
  /// The shortest and the longest time that a result is cached, whatever its TTL.
  static let ttlRange: ClosedRange<Duration> = .seconds(1)...(.seconds(3600))
  /// The maximum TTL of a negative response (NXDOMAIN or NODATA). It is short because users often create the missing
  /// record and retry.
  static let maxNegativeTTL: Duration = .seconds(30)
  /// The TTL of a negative response that has no SOA record.
  static let defaultNegativeTTL: Duration = .seconds(5)
  /// How long a temporary failure, such as a timeout, SERVFAIL or REFUSED, is cached.
  static let failureTTL: Duration = .seconds(2)
  /// How long the configuration files in /etc are cached before they are checked for changes.
  package static let configurationTTL: Duration = .seconds(5)

  /// The minimum and maximum size of the congestion window (`QueryWindow`), in concurrent UDP queries.
  static let windowSizeRange = 4.0...512.0
  static let initialWindowSize = 64.0
  /// The maximum time that a UDP query holds its slot in the congestion window while it awaits a response. Without this
  /// limit, queries that never get a response would fill the window and block the others.
  static let slotTimeout: Duration = .milliseconds(250)
  /// The initial retransmission timeout. It doubles with each retransmission to the same server.
  static let retransmissionTimeout: Duration = .seconds(1)
  static let maxQueryTimeout: Duration = .seconds(30)
  /// The reduced timeout of an A or AAAA query once the other query of the pair has returned addresses. It is long
  /// enough for one retransmission.
  static let secondFamilyTimeout: Duration = .milliseconds(1500)
  /// The time limit for continuing through the search list of resolv.conf after a query has timed out. Within this time
  /// from the start of the search, the host name is still tried without a search domain. After it, the search fails.
  static let searchTimeout: Duration = .seconds(10)
  /// The range of the delay before retrying a query that all servers have rejected. The delay starts at the lower
  /// bound, and doubles after each round through the servers.
  static let backoff: ClosedRange<Duration> = .milliseconds(50)...(.seconds(1))
  /// The maximum number of rounds through all servers for a query that gets REFUSED. While this resolver is loaded, as
  /// defined by `loadThreshold`, a refusal probably means that the server is overloaded, so more retries are
  /// worthwhile. At other times (`idle`), a refusal probably reflects the server's policy.
  static let maxRefusalRounds = (idle: 3, loaded: 12)
  /// The threshold at which the resolver counts as loaded: at least `queries` concurrent queries at some point within
  /// the last `time`. `QueryMachine` also uses `time` as the period for which it expects more packet loss after a lost
  /// query.
  static let loadThreshold = (queries: 8, time: Duration.seconds(5))
  /// How long new queries avoid a name server that has stopped responding.
  static let demotionPeriod: Duration = .seconds(30)
}
