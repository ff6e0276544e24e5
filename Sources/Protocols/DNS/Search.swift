import Clockwork

/// One host's way through its candidate names and address families, in the order of glibc's `res_search`.
struct Search {
  enum Step {
    case ask([Question])
    /// The other family's query is still in flight.
    case wait
    case done(Resolution)
  }

  private let host: String
  private let preference: AddressPreference
  private let skipsIPv6: Bool
  private let asksInParallel: Bool
  private let deadline: Instant
  /// The first one is being queried.
  private var candidates: ArraySlice<DomainName>
  private var pending = 0
  private var hasAskedIPv6 = false
  private var addresses: [IPBytes] = []
  private var ttl = DNSLimits.ttl.upperBound
  /// The most informative failure so far.
  private var failure = LookupFailure.noSuchName
  private var negativeTTL = DNSLimits.longestNegativeTTL

  /// - Parameter candidates: at least one.
  init(_ host: String, candidates: [DomainName], _ configuration: ResolverConfiguration, at now: Instant) {
    (self.host, self.candidates, preference) = (host, candidates[...], configuration.preference)
    skipsIPv6 = configuration.resolvConf.skipsIPv6
    asksInParallel = preference != .ipv4Only && !skipsIPv6 && !configuration.resolvConf.isSequential
    deadline = now + DNSLimits.searchTime
  }

  var hasAddresses: Bool { !addresses.isEmpty }

  mutating func start() -> Step {
    guard let name = candidates.first else { return .done(Resolution(.failure(failure), ttl: negativeTTL)) }
    (pending, hasAskedIPv6) = (asksInParallel ? 2 : 1, asksInParallel)
    let first = Question(name: name, family: .ipv4)
    return .ask(asksInParallel ? [first, Question(name: name, family: .ipv6)] : [first])
  }

  /// Takes the outcome of one question.
  mutating func take(_ resolution: Resolution, at now: Instant) -> Step {
    pending -= 1
    var wantsIPv6 = preference != .ipv4Only
    switch resolution.result {
    case .success(let found):
      addresses += found
      ttl = min(ttl, resolution.ttl)
    case .failure(.exhausted): return .done(resolution)
    case .failure(let reason):
      if reason == .timeout || (failure.isDefinite && reason != .noSuchName) { failure = reason }
      // Addresses found despite a temporary failure may be incomplete.
      if !reason.isDefinite { ttl = min(ttl, DNSLimits.longestNegativeTTL) }
      negativeTTL = min(negativeTTL, resolution.ttl)
      wantsIPv6 = reason == .noAddress
    }
    guard pending == 0 else { return .wait }
    if wantsIPv6, !hasAskedIPv6, !skipsIPv6, let name = candidates.first {
      (pending, hasAskedIPv6) = (1, true)
      return .ask([Question(name: name, family: .ipv6)])
    }
    guard addresses.isEmpty else { return .done(Resolution(.success(preference.sorted(addresses)), ttl: ttl)) }
    candidates.removeFirst()
    // Each further search domain could cost another timeout, so only the name as written is still tried.
    if failure == .timeout { candidates = now < deadline ? candidates.filter { $0 == DomainName(host) }[...] : [] }
    return start()
  }
}
