import Clockwork

/// Identifies a query across all of its transmissions. It is not the 16-bit ID in the DNS header.
struct QueryID: Hashable {
  let number: Int
}

/// The state machine for individual DNS queries. It handles pacing, retransmission, failover between name servers, and
/// the fallback to TCP after a truncated response.
///
/// A query needs a slot to be sent: either one in the congestion window for UDP (`QueryWindow`), or one of a few TCP
/// connections. Only time spent waiting for a server counts toward a query's timeout. Time spent queued for a slot does
/// not.
///
/// A transmission is "rejected" if it gets an error response, such as SERVFAIL or REFUSED, or cannot be delivered. A
/// "round" is as many rejections of one query as there are servers.
struct QueryMachine {
  struct Completion {
    let query: QueryID
    let host: String
    let resolution: Resolution
  }

  private enum Phase {
    case queued
    /// The query is waiting for a response. The value is the timeout of its latest transmission.
    case sent(Duration)
    /// Every server has rejected the query. It is retried after a delay.
    case backingOff
    /// The query was canceled, and is kept only until its UDP slot expires.
    case abandoned
  }

  private enum Slot { case udp, tcp }

  private struct Query {
    let id: QueryID
    let host: String
    let question: Question
    /// The index of the current name server in the configured list.
    var server: Int
    /// The query's overall timeout: the query fails once `waited` reaches it.
    var timeout: Duration
    var phase = Phase.queued
    var phaseEnd = Instant.distantFuture
    var slot: Slot?
    /// The time at which a UDP slot is released even if no response has arrived.
    var slotEnd = Instant.distantFuture
    var usesTCP = false
    /// The outstanding transmissions, oldest first. Each has its own ID in the DNS header, so a response identifies the
    /// transmission that it belongs to. `mark` is nil for TCP, which does not use the congestion window.
    var transmissions: [(id: UInt16, server: Int, mark: QueryWindow.Mark?)] = []
    /// The total time spent waiting for responses, from all servers.
    var waited = Duration.zero
    /// The time spent waiting for a response from the current server.
    var waitedForServer = Duration.zero
    /// The number of transmissions that got an error response or could not be delivered.
    var rejections = 0
    /// Whether any server has responded with REFUSED.
    var wasRefused = false
    var hasShrunkWindow = false
  }

  private var settings: ResolvConf
  private var random: any RandomNumberGenerator
  private var serverOrder: ServerOrder
  private var window = QueryWindow()
  private var timers = QueryTimers()
  private var queries: [QueryID: Query] = [:]
  /// The query that each outstanding 16-bit DNS header ID belongs to.
  private var byWireID: [UInt16: QueryID] = [:]
  private var udpQueue = FIFO<QueryID>()
  private var tcpQueue = FIFO<QueryID>()
  private var tcpConnections = 0
  private var completions: [Completion] = []
  /// The time until which the resolver counts as loaded. Until then, a refused query gets more retries
  /// (`DNSLimits.maxRefusalRounds`).
  private var loadedUntil = Instant.zero
  /// The time until which the servers are assumed to be dropping queries. Until then, `transmit` does not back off
  /// exponentially.
  private var lossyUntil = Instant.zero
  /// The number of the most recent `QueryID`.
  private var lastNumber = 0

  init(_ settings: ResolvConf, random: any RandomNumberGenerator) {
    self.settings = settings
    self.random = random
    serverOrder = ServerOrder(settings)
  }

  /// Whether a new query would be sent at once.
  var hasCapacity: Bool { window.hasSlot && udpQueue.isEmpty }
  var nextDeadline: Instant? { queries.isEmpty ? nil : timers.next }

  mutating func popCompletion() -> Completion? { completions.popLast() }

  // MARK: Inputs

  /// Applies new resolv.conf settings. Queries in flight restart with the new servers.
  mutating func configure(_ settings: ResolvConf, into effects: inout [ResolverEffect]) {
    guard settings != self.settings else { return }
    self.settings = settings
    serverOrder = ServerOrder(settings)
    udpQueue = FIFO()
    tcpQueue = FIFO()
    for query in queries.values.sorted(by: { $0.id.number < $1.id.number }) {
      cancel(query.id, into: &effects)
      if case .abandoned = query.phase { continue }
      enqueue(Query(id: query.id, host: query.host, question: query.question, server: 0, timeout: query.timeout))
    }
    window = QueryWindow()
  }

  /// Queues a query for `question`. A later call to `send` transmits it.
  mutating func startQuery(_ question: Question, for host: String, at now: Instant) -> QueryID {
    if queries.isEmpty { timers = QueryTimers() }
    lastNumber += 1
    let id = QueryID(number: lastNumber)
    let timeout = min(settings.timeout * max(settings.attempts, settings.servers.count), DNSLimits.maxQueryTimeout)
    enqueue(Query(id: id, host: host, question: question, server: serverOrder.chooseServer(at: now), timeout: timeout))
    return id
  }

  mutating func shortenTimeout(_ id: QueryID, to timeout: Duration) {
    if let query = queries[id], timeout < query.timeout { queries[id]?.timeout = timeout }
  }

  mutating func cancel(_ id: QueryID, into effects: inout [ResolverEffect]) {
    guard var query = queries.removeValue(forKey: id) else { return }
    releaseSlot(of: &query)
    forgetTransmissions(of: &query, into: &effects)
  }

  /// Cancels a query that the server may still be working on. A UDP slot that the query holds stays occupied until
  /// `slotEnd`.
  ///
  /// Freeing the slot at once would cause a burst when a caller cancels many lookups one by one. Each cancellation
  /// would let the next queued query be sent, only for that query to be canceled too.
  mutating func abandon(_ id: QueryID, into effects: inout [ResolverEffect]) {
    guard var query = queries[id], query.slot == .udp else { return cancel(id, into: &effects) }
    forgetTransmissions(of: &query, into: &effects)
    query.phase = .abandoned
    query.phaseEnd = query.slotEnd
    store(query)
  }

  mutating func receive(_ bytes: [UInt8], id: UInt16, at now: Instant, into effects: inout [ResolverEffect]) {
    guard var query = byWireID[id].flatMap({ queries[$0] }), let response = Response(bytes, to: query.question),
      let index = query.transmissions.firstIndex(where: { $0.id == id })
    else { return }
    let server = query.transmissions[index].server
    serverOrder.recordResponse(server, at: now)
    switch response {
    case .final(let resolution):
      // Two events indicate congestion. A server responds to a retransmission but not to the transmission before it
      // (`wasDropped`). Or a query gets a conclusive response after a whole round of rejections (`wasRejected`), unless
      // `backOff` has already shrunk the window for it.
      let wasDropped = index > 0 && query.transmissions[index - 1].server == server
      let wasRejected = query.rejections >= settings.servers.count && !query.hasShrunkWindow
      if wasDropped { lossyUntil = now + DNSLimits.loadThreshold.time }
      if wasDropped || wasRejected { window.shrink(at: now) }
      if let mark = query.transmissions[index].mark { window.recordResponse(to: mark, at: now) }
      complete(query, resolution, into: &effects)
    case .truncated where !query.usesTCP:
      releaseSlot(of: &query)
      forgetTransmissions(of: &query, into: &effects)
      query.usesTCP = true
      query.server = server
      query.waitedForServer = .zero
      enqueue(query)
    case .truncated: fail(id, .malformed, at: now, into: &effects)
    case .rejected(let failure): fail(id, failure, at: now, into: &effects)
    }
  }

  /// Handles a transmission that the server rejected or that could not be delivered.
  mutating func fail(_ id: UInt16, _ failure: LookupFailure, at now: Instant, into effects: inout [ResolverEffect]) {
    guard var query = byWireID.removeValue(forKey: id).flatMap({ queries[$0] }) else { return }
    let isLatest = query.transmissions.last?.id == id
    query.transmissions.removeAll { $0.id == id }
    effects.append(.forget(id: id))
    queries[query.id] = query
    guard isLatest, case .sent(let wait) = query.phase else { return }
    query.waited += wait - (query.phaseEnd - now)
    if case .exhausted = failure { return complete(query, Resolution(failure), into: &effects) }
    guard query.waited < query.timeout else { return complete(query, Resolution(failure), into: &effects) }
    query.rejections += 1
    if failure == .refused { query.wasRefused = true }
    moveToNextServer(&query)
    if query.rejections.isMultiple(of: settings.servers.count) {
      backOff(query, after: failure, at: now, into: &effects)
    } else {
      enqueue(query)
    }
  }

  mutating func tick(at now: Instant, into effects: inout [ResolverEffect]) {
    for id in timers.popDue(at: now) {
      guard var query = queries[id] else { continue }
      if query.phaseEnd <= now {
        endPhase(of: query, at: now, into: &effects)
      } else if query.slotEnd <= now {
        releaseSlot(of: &query)
        store(query)
      }
    }
  }

  /// Sends queued queries while slots are available.
  mutating func send(at now: Instant, into effects: inout [ResolverEffect]) {
    if queries.count >= DNSLimits.loadThreshold.queries { loadedUntil = now + DNSLimits.loadThreshold.time }
    while window.hasSlot, let id = udpQueue.popFirst() {
      // Skip a query that a late, truncated response has moved to the TCP queue while it was still in this one.
      if let query = queries[id], !query.usesTCP { transmit(query, at: now, into: &effects) }
    }
    while tcpConnections < DNSLimits.maxTCPConnections, let id = tcpQueue.popFirst() {
      if let query = queries[id] { transmit(query, at: now, into: &effects) }
    }
  }

  // MARK: Transitions

  private mutating func enqueue(_ query: Query) {
    var query = query
    releaseSlot(of: &query)
    query.phase = .queued
    query.phaseEnd = .distantFuture
    if query.usesTCP { tcpQueue.append(query.id) } else { udpQueue.append(query.id) }
    queries[query.id] = query
  }

  private mutating func transmit(_ query: Query, at now: Instant, into effects: inout [ResolverEffect]) {
    var query = query
    var id: UInt16
    repeat { id = UInt16(truncatingIfNeeded: random.next()) } while byWireID[id] != nil
    if query.transmissions.count == DNSLimits.maxIDsPerQuery {
      // Forget the second-oldest transmission. The oldest is kept because a slow server responds to it first.
      forget(query.transmissions.remove(at: 1).id, into: &effects)
    }
    byWireID[id] = query.id
    query.transmissions.append((id, query.server, query.usesTCP ? nil : window.acquire(at: now)))
    var wait = query.usesTCP ? settings.timeout : query.waitedForServer + DNSLimits.retransmissionTimeout
    // Normally the wait doubles with each retransmission, so only four transmissions fit into the default timeout.
    // While the server is dropping queries, all four may be lost, and the lookup of a valid name would fail. So during
    // that time, retransmit at a fixed interval. The congestion window paces the extra transmissions.
    if now < lossyUntil, !query.usesTCP {
      wait = DNSLimits.retransmissionTimeout + random.jitter(upTo: DNSLimits.slotTimeout)
    }
    if settings.servers.count > 1 { wait = min(wait, settings.timeout - query.waitedForServer) }
    wait = max(min(wait, query.timeout - query.waited), DNSLimits.slotTimeout)
    query.phase = .sent(wait)
    query.phaseEnd = now + wait
    if query.usesTCP {
      tcpConnections += 1
      query.slot = .tcp
    } else {
      query.slot = .udp
      query.slotEnd = now + DNSLimits.slotTimeout
    }
    let server = settings.servers[query.server]
    effects.append(.send(query.question.query(id: id), id: id, to: server, overTCP: query.usesTCP))
    store(query)
  }

  private mutating func endPhase(of query: Query, at now: Instant, into effects: inout [ResolverEffect]) {
    var query = query
    if case .abandoned = query.phase { return cancel(query.id, into: &effects) }
    guard case .sent(let wait) = query.phase else { return enqueue(query) }
    query.waited += wait
    query.waitedForServer += wait
    // Fail over only after this server has had the full resolv.conf timeout. A secondary server is often a public one
    // that cannot resolve internal names, so an early failover could produce a wrong NXDOMAIN.
    if query.waitedForServer >= settings.timeout {
      serverOrder.recordTimeout(query.server, after: settings.timeout, at: now)
      moveToNextServer(&query)
    }
    guard query.waited < query.timeout else { return complete(query, Resolution(.timeout), into: &effects) }
    if query.usesTCP { forgetTransmissions(of: &query, into: &effects) }
    enqueue(query)
  }

  /// Handles a round in which every server rejected the query. Schedules a retry, or fails the query if it has no
  /// rounds left.
  private mutating func backOff(
    _ query: Query, after failure: LookupFailure, at now: Instant, into effects: inout [ResolverEffect]
  ) {
    var query = query
    let rounds = query.rejections / settings.servers.count
    let maxRoundsIfRefused = now < loadedUntil ? DNSLimits.maxRefusalRounds.loaded : DNSLimits.maxRefusalRounds.idle
    guard rounds < (query.wasRefused ? maxRoundsIfRefused : settings.attempts) else {
      if query.hasShrunkWindow { window.restore() }
      return complete(query, Resolution(failure), into: &effects)
    }
    if query.wasRefused, rounds == 1 { query.hasShrunkWindow = window.shrink(at: now) }
    let delay = min(DNSLimits.backoff.lowerBound * (1 << (rounds - 1)), DNSLimits.backoff.upperBound)
    query.phase = .backingOff
    query.phaseEnd = now + delay + random.jitter(upTo: delay / 2)
    // Keep the slot for a moment after a first round of refusals. Refusals arrive immediately, so if each one freed its
    // slot at once, the whole queue would be sent to the overloaded server in a burst.
    if query.wasRefused, rounds == 1 {
      query.slotEnd = now + DNSLimits.backoff.lowerBound
    } else {
      releaseSlot(of: &query)
    }
    store(query)
  }

  private mutating func complete(_ query: Query, _ resolution: Resolution, into effects: inout [ResolverEffect]) {
    cancel(query.id, into: &effects)
    completions.append(Completion(query: query.id, host: query.host, resolution: resolution))
  }

  /// Saves the modified query and schedules a timer for its next deadline.
  private mutating func store(_ query: Query) {
    timers.insert(query.id, at: min(query.slotEnd, query.phaseEnd))
    queries[query.id] = query
  }

  private func moveToNextServer(_ query: inout Query) {
    guard settings.servers.count > 1 else { return }
    query.server = (query.server + 1) % settings.servers.count
    query.waitedForServer = .zero
  }

  private mutating func releaseSlot(of query: inout Query) {
    if query.slot == .udp { window.release() }
    if query.slot == .tcp { tcpConnections -= 1 }
    query.slot = nil
    query.slotEnd = .distantFuture
  }

  private mutating func forgetTransmissions(of query: inout Query, into effects: inout [ResolverEffect]) {
    for transmission in query.transmissions { forget(transmission.id, into: &effects) }
    query.transmissions = []
  }

  private mutating func forget(_ id: UInt16, into effects: inout [ResolverEffect]) {
    byWireID[id] = nil
    effects.append(.forget(id: id))
  }
}
