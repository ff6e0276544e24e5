package import Clockwork

/// The state machine of a caching stub resolver. Depending on the configuration, a lookup uses /etc/hosts, the name
/// servers, or the system resolver (`getaddrinfo`).
///
/// Concurrent callers ("waiters") that request the same host share one lookup. Each waiter names a group that it
/// belongs to. Queued lookups start in round-robin order across groups, so that one group cannot starve the others.
package struct ResolverMachine {
  private enum Stage {
    /// The lookup is queued until more DNS queries may be sent. The value lists the candidate names: the host name with
    /// and without search domains.
    case queuedForDNS([DomainName])
    /// The candidate names are being tried, and these queries are in flight.
    case searching(Search, [QueryID])
    case queuedForSystem
    /// `getaddrinfo` is running.
    case resolvingWithSystem
  }

  private struct Lookup {
    var stage: Stage
    var fallsBackToSystem = false
    var waiters: Set<WaiterID> = []
  }

  private var configuration: ResolverConfiguration
  private var queries: QueryMachine
  private var cache = ResolutionCache()
  private var lookups: [String: Lookup] = [:]
  private var waiters: [WaiterID: (host: String, group: UInt64)] = [:]
  /// The waiters whose lookups are queued for DNS. Every waiter of a lookup is in the queue, not just the first. The
  /// lookup starts as soon as any one of them is dequeued.
  private var dnsQueue = FairQueue()
  /// The waiters whose lookups are queued for `getaddrinfo`.
  private var systemQueue = FairQueue()
  /// The number of lookups in the `searching` stage.
  private var activeSearchCount = 0
  /// The number of `getaddrinfo` calls in progress.
  private var systemLookupCount = 0

  /// Creates a resolver with an empty cache.
  ///
  /// - Parameter random: the source of DNS header IDs. Outside tests it must be unpredictable, to prevent spoofed
  ///   responses.
  package init(_ configuration: ResolverConfiguration, random: any RandomNumberGenerator) {
    self.configuration = configuration
    queries = QueryMachine(configuration.resolvConf, random: random)
  }

  package var nextDeadline: Instant? { queries.nextDeadline }

  package mutating func handle(_ input: ResolverInput, at now: Instant, into effects: inout [ResolverEffect]) {
    switch input {
    case .lookUp(let waiter, let host, let group):
      let host = host.utf8.contains { $0 != DomainName.lowercased($0) } ? host.lowercased() : host
      if let immediateResult = add(waiter, host, group, at: now) { effects.append(.finish(waiter, immediateResult)) }
    case .cancel(let waiter): cancel(waiter, into: &effects)
    case .received(let bytes, let id): queries.receive(bytes, id: id, at: now, into: &effects)
    case .undeliverable(let id, let failure): queries.fail(id, failure, at: now, into: &effects)
    case .tick: queries.tick(at: now, into: &effects)
    case .systemResponded(let host, let resolution):
      systemLookupCount -= 1
      finish(host, resolution, at: now, into: &effects)
    case .configure(let new):
      guard new != configuration else { return }
      configuration = new
      cache = ResolutionCache()
      queries.configure(new.resolvConf, into: &effects)
    }
    while let completion = queries.popCompletion() {
      guard case .searching(var search, let pendingQueries) = lookups[completion.host]?.stage else { continue }
      let step = search.handle(completion.resolution, at: now)
      advance(
        completion.host, search, pendingQueries.filter { $0 != completion.query }, by: step, at: now, into: &effects)
    }
    startQueued(at: now, into: &effects)
  }

  /// Returns the result at once if it needs no lookup, as for a cached name, an /etc/hosts entry or an immediate
  /// failure. In all other cases, adds the waiter to the lookup for `host`, creating the lookup if necessary, and
  /// returns nil.
  private mutating func add(_ waiter: WaiterID, _ host: String, _ group: UInt64, at now: Instant) -> Resolution? {
    if let cached = cache.resolution(of: host, at: now) { return cached }
    guard waiters.count < DNSLimits.maxWaiters else {
      return Resolution(.exhausted("\(DNSLimits.maxWaiters) lookups are queued already"))
    }
    if lookups[host] == nil {
      switch configuration.route(host) {
      case .hostsFile(let addresses): return Resolution(.success(addresses), ttl: DNSLimits.configurationTTL)
      case .dns([], _): return Resolution(.invalidName)
      case .dns(let names, let fallsBackToSystem):
        lookups[host] = Lookup(stage: .queuedForDNS(names), fallsBackToSystem: fallsBackToSystem)
      case .system: lookups[host] = Lookup(stage: .queuedForSystem)
      }
    }
    waiters[waiter] = (host, group)
    lookups[host]?.waiters.insert(waiter)
    switch lookups[host]?.stage {
    case .queuedForDNS: dnsQueue.append(waiter, group: group)
    case .queuedForSystem: systemQueue.append(waiter, group: group)
    default: break
    }
    return nil
  }

  private mutating func cancel(_ waiter: WaiterID, into effects: inout [ResolverEffect]) {
    guard let host = remove(waiter) else { return }
    lookups[host]?.waiters.remove(waiter)
    guard let lookup = lookups[host], lookup.waiters.isEmpty else { return }
    switch lookup.stage {
    // Keep the lookup although it has no waiters: `getaddrinfo` cannot be interrupted, and its result is still worth
    // caching.
    case .resolvingWithSystem: return
    case .searching(_, let pendingQueries):
      activeSearchCount -= 1
      for query in pendingQueries { queries.abandon(query, into: &effects) }
    case .queuedForDNS, .queuedForSystem: break
    }
    lookups[host] = nil
  }

  /// Removes a waiter from both queues and from `waiters`, and returns the host that it was waiting for.
  @discardableResult
  private mutating func remove(_ waiter: WaiterID) -> String? {
    dnsQueue.remove(waiter)
    systemQueue.remove(waiter)
    return waiters.removeValue(forKey: waiter)?.host
  }

  private mutating func startQueued(at now: Instant, into effects: inout [ResolverEffect]) {
    queries.send(at: now, into: &effects)
    while queries.hasCapacity, activeSearchCount < DNSLimits.maxActiveLookups, let waiter = dnsQueue.popFirst() {
      guard let host = waiters[waiter]?.host, case .queuedForDNS(let names) = lookups[host]?.stage else { continue }
      activeSearchCount += 1
      var search = Search(host, candidates: names, configuration, at: now)
      let step = search.start()
      advance(host, search, [], by: step, at: now, into: &effects)
      queries.send(at: now, into: &effects)
    }
    while systemLookupCount < DNSLimits.maxSystemLookups, let waiter = systemQueue.popFirst() {
      guard let host = waiters[waiter]?.host, case .queuedForSystem = lookups[host]?.stage else { continue }
      systemLookupCount += 1
      lookups[host]?.stage = .resolvingWithSystem
      effects.append(.resolveWithSystem(host: host))
    }
  }

  /// Carries out the next `step` of the DNS search for `host`: starts more queries, keeps waiting, or ends the search.
  private mutating func advance(
    _ host: String, _ search: Search, _ inFlight: [QueryID], by step: Search.Step, at now: Instant,
    into effects: inout [ResolverEffect]
  ) {
    var pendingQueries = inFlight
    switch step {
    case .query(let questions): pendingQueries = questions.map { queries.startQuery($0, for: host, at: now) }
    case .wait: break
    case .done(let resolution):
      activeSearchCount -= 1
      for query in pendingQueries { queries.cancel(query, into: &effects) }
      // Do not fall back to `getaddrinfo` after a timeout: it would block a thread on the same unresponsive server and
      // time out too.
      guard case .failure(let failure) = resolution.result, failure != .timeout, let lookup = lookups[host],
        lookup.fallsBackToSystem
      else {
        return finish(host, resolution, at: now, into: &effects)
      }
      lookups[host]?.stage = .queuedForSystem
      for waiter in Self.inOrder(lookup.waiters) { systemQueue.append(waiter, group: waiters[waiter]?.group ?? 0) }
      return
    }
    for query in pendingQueries where search.hasAddresses {
      queries.shortenTimeout(query, to: DNSLimits.secondFamilyTimeout)
    }
    lookups[host]?.stage = .searching(search, pendingQueries)
  }

  private mutating func finish(
    _ host: String, _ resolution: Resolution, at now: Instant, into effects: inout [ResolverEffect]
  ) {
    let resolution = Resolution(resolution.result, ttl: max(resolution.ttl, DNSLimits.ttlRange.lowerBound))
    cache.insert(resolution, for: host, at: now)
    for waiter in Self.inOrder(lookups.removeValue(forKey: host)?.waiters ?? []) {
      remove(waiter)
      effects.append(.finish(waiter, resolution))
    }
  }

  /// Sorts the waiters, so that the order of effects is deterministic.
  private static func inOrder(_ waiters: Set<WaiterID>) -> [WaiterID] { waiters.sorted { $0.number < $1.number } }
}
