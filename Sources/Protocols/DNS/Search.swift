import Clockwork

/// The state of one host's DNS search. The candidate names are the host name as given and the host name with each
/// search domain of resolv.conf appended. The candidates are tried one after another until one has an A or AAAA record.
/// The order is the same as in glibc's `res_search`.
struct Search {
  enum Step {
    case query([Question])
    /// The query for the other address family is still in flight.
    case wait
    case done(Resolution)
  }

  private let host: String
  private let preference: AddressPreference
  private let skipsIPv6: Bool
  /// Whether the A and AAAA queries for a name are sent together.
  private let queriesInParallel: Bool
  private let deadline: Instant
  /// The remaining candidate names. The first is the one being queried.
  private var candidates: ArraySlice<DomainName>
  /// The number of queries in flight for the current candidate.
  private var pendingQueryCount = 0
  private var hasQueriedIPv6 = false
  private var addresses: [IPBytes] = []
  private var ttl = DNSLimits.ttlRange.upperBound
  /// The failure to report if no candidate has an address. From highest to lowest precedence: a timeout, the first
  /// other error, NODATA (`noAddress`), NXDOMAIN (`noSuchName`).
  private var failure = LookupFailure.noSuchName
  private var negativeTTL = DNSLimits.maxNegativeTTL

  /// Creates a search. Call `start` for its first queries.
  ///
  /// - Parameter candidates: the names to try, in order. Must not be empty.
  init(_ host: String, candidates: [DomainName], _ configuration: ResolverConfiguration, at now: Instant) {
    self.host = host
    self.candidates = candidates[...]
    preference = configuration.preference
    skipsIPv6 = configuration.resolvConf.skipsIPv6
    queriesInParallel = preference != .ipv4Only && !skipsIPv6 && !configuration.resolvConf.isSequential
    deadline = now + DNSLimits.searchTimeout
  }

  var hasAddresses: Bool { !addresses.isEmpty }

  /// Starts on the current candidate and returns its first queries. Returns `done` with the failure if no candidates
  /// remain.
  mutating func start() -> Step {
    guard let name = candidates.first else { return .done(Resolution(.failure(failure), ttl: negativeTTL)) }
    pendingQueryCount = queriesInParallel ? 2 : 1
    hasQueriedIPv6 = queriesInParallel
    let first = Question(name: name, family: .ipv4)
    return .query(queriesInParallel ? [first, Question(name: name, family: .ipv6)] : [first])
  }

  /// Handles the result of one query and returns the next step.
  mutating func handle(_ resolution: Resolution, at now: Instant) -> Step {
    pendingQueryCount -= 1
    var wantsIPv6 = preference != .ipv4Only
    switch resolution.result {
    case .success(let found):
      addresses += found
      ttl = min(ttl, resolution.ttl)
    case .failure(.exhausted): return .done(resolution)
    case .failure(let reason):
      if reason == .timeout || (failure.isNegativeResponse && reason != .noSuchName) { failure = reason }
      // If another query succeeds after this temporary failure, the address list may be incomplete. So cache it no
      // longer than a negative response.
      if !reason.isNegativeResponse { ttl = min(ttl, DNSLimits.maxNegativeTTL) }
      negativeTTL = min(negativeTTL, resolution.ttl)
      wantsIPv6 = reason == .noAddress
    }
    guard pendingQueryCount == 0 else { return .wait }
    if wantsIPv6, !hasQueriedIPv6, !skipsIPv6, let name = candidates.first {
      pendingQueryCount = 1
      hasQueriedIPv6 = true
      return .query([Question(name: name, family: .ipv6)])
    }
    guard addresses.isEmpty else { return .done(Resolution(.success(preference.sorted(addresses)), ttl: ttl)) }
    candidates.removeFirst()
    // Once a query has timed out, each remaining search domain could cost another timeout. So the only candidate kept
    // is the host name without a search domain. If the deadline has passed, none is kept.
    if failure == .timeout { candidates = now < deadline ? candidates.filter { $0 == DomainName(host) }[...] : [] }
    return start()
  }
}
