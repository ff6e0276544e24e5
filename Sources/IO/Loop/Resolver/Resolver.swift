import Clockwork
import DNS

/// An asynchronous host name resolver for one event loop. It performs the I/O for the `ResolverMachine` state machine.
///
/// Guarded by: the loop's thread; each entry point asserts it.
package final class Resolver: @unchecked Sendable {
  /// The result of a successful lookup.
  package struct LookupResult: Sendable {
    fileprivate let ips: [IPBytes]
    /// The remaining time for which the addresses may be cached.
    package let ttl: Duration

    /// Returns the addresses in order of preference. There is at least one.
    package func addresses(port: UInt16) -> [SocketAddress] {
      ips.compactMap { SocketAddress(ipBytes: $0, port: port) }
    }
  }

  /// A handle for canceling a lookup.
  package struct Lookup: Sendable {
    fileprivate let resolver: Resolver
    fileprivate let id: WaiterID

    /// Cancels the lookup, so its completion handler is never called. The DNS queries stop unless another caller is
    /// waiting for the same name.
    package func cancel() {
      resolver.loop.assertCurrent()
      if resolver.callers.removeValue(forKey: id) != nil { resolver.handle(.cancel(id)) }
    }
  }

  private struct Caller {
    let host: String
    let group: UInt64
    let completion: (Result<LookupResult, LoopError>) -> Void
  }

  /// The maximum number of sockets that a resolver has open. An idle resolver has none.
  package static let maxDescriptors = QuerySockets.maxDescriptors + DNSLimits.maxTCPConnections

  private let loop: EventLoop
  /// The `getaddrinfo` thread pool, for names that the state machine does not resolve itself.
  private let systemResolver: SystemResolver
  /// The TTL of results that have none of their own: those from `getaddrinfo`, and IP address literals.
  private let systemTTL: Duration
  /// The source of the system's resolver configuration; nil if the configuration is fixed.
  private let files: ResolverFiles?
  /// The time at which the loaded configuration expires. The first lookup after that time reloads `files`. It is
  /// `.distantFuture` during a reload, so that no second reload starts.
  private var reloadAt = Instant.zero
  /// The timer that limits how long `pendingLookups` are held back during a reload; nil when they are not held back.
  private var reloadTimer: LoopTimer?

  private var machine: ResolverMachine
  private var inputs = FIFO<ResolverInput>()
  private var effects: [ResolverEffect] = []
  private var isHandling = false
  private var timer: (deadline: Instant, handle: LoopTimer)?
  private lazy var sockets = QuerySockets(loop: loop) { [weak self] in self?.handle($0) }
  private var tcpQueries: [UInt16: TCPQuery] = [:]

  private var callers: [WaiterID: Caller] = [:]
  private var lastWaiterID = 0
  /// The lookups not yet passed to the state machine. `scheduleJob` drains this queue.
  private var pendingLookups = FIFO<WaiterID>()
  /// The results not yet passed to their callers. `scheduleJob` drains this queue.
  private var finishedLookups = FIFO<(WaiterID, Resolution)>()
  private var isJobScheduled = false

  init(
    loop: EventLoop, files: ResolverFiles?, configuration: ResolverConfiguration = .init(),
    systemResolver: SystemResolver = .shared, systemTTL: Duration = LoopLimits.systemLookupTTL
  ) {
    self.loop = loop
    self.files = files
    self.systemResolver = systemResolver
    self.systemTTL = systemTTL
    machine = ResolverMachine(configuration, random: SystemRandomNumberGenerator())
  }

  /// Creates a resolver that queries `nameServers` and ignores the system's configuration.
  package convenience init(loop: EventLoop, nameServers: [SocketAddress]) {
    var configuration = ResolverConfiguration()
    configuration.sources = NameSources("hosts: dns")
    configuration.resolvConf = ResolvConf(servers: nameServers.map { NameServer(address: $0.ipBytes, port: $0.port) })
    self.init(loop: loop, files: nil, configuration: configuration)
  }

  /// Creates a resolver that resolves every name by calling `blocking` on a thread pool.
  package convenience init(
    loop: EventLoop, blocking: @escaping @Sendable (_ host: String) -> Result<[SocketAddress], LoopError>, ttl: Duration
  ) {
    self.init(loop: loop, files: nil, systemResolver: SystemResolver(blocking), systemTTL: ttl)
  }

  /// Resolves a host with `getaddrinfo`, without caching. May be called from any thread. This function is meant for the
  /// few host names that a cluster member needs itself: its listen address, its advertised address and the addresses of
  /// the peers it joins. It bypasses the loop's `Resolver`, so that these lookups never wait for the DNS queries of
  /// downloads.
  ///
  /// - Throws: `unresolved` with the reason, `timeout`, or `exhausted`.
  package static func resolve(
    host: String, port: UInt16, on loop: EventLoop, timeout: Duration = LoopLimits.systemLookupTimeout
  ) async throws(LoopError) -> [SocketAddress] {
    if let address = SocketAddress(ip: host, port: port) { return [address] }
    let result = await withUnsafeContinuation { (continuation: UnsafeContinuation<SystemResolver.Outcome, Never>) in
      loop.execute {
        SystemResolver.shared.lookUp(host, on: loop, timeout: timeout) { continuation.resume(returning: $0) }
      }
    }
    return try result.get().map { $0.with(port: port) }
  }

  /// Starts resolving `host`.
  ///
  /// - Parameters:
  ///   - group: an arbitrary ID that groups related lookups. Queued lookups are served round-robin across groups, so a
  ///     large group cannot starve the others.
  ///   - completion: called once, after this method returns, unless the lookup is canceled. The error is `exhausted` if
  ///     a local resource, such as file descriptors or queue capacity, has run out. Any other failure, including a
  ///     timeout, is `unresolved`.
  @discardableResult
  package func lookUp(
    _ host: String, group: UInt64 = 0, completion: @escaping (Result<LookupResult, LoopError>) -> Void
  ) -> Lookup {
    loop.assertCurrent()
    lastWaiterID += 1
    let id = WaiterID(lastWaiterID)
    callers[id] = Caller(host: host, group: group, completion: completion)
    if let address = SocketAddress(ip: host, port: 0) {
      finishedLookups.append((id, Resolution(.success([address.ipBytes]), ttl: systemTTL)))
    } else {
      pendingLookups.append(id)
      if let files, reloadAt <= loop.now { reload(files) }
    }
    scheduleJob()
    return Lookup(resolver: self, id: id)
  }

  private func reload(_ files: ResolverFiles) {
    reloadAt = .distantFuture
    let resume = { [self] in
      reloadTimer.take()?.cancel()
      scheduleJob()
    }
    reloadTimer = loop.schedule(after: LoopLimits.resolverReloadTimeout, resume)
    files.load(on: loop) { [self] configuration in
      reloadAt = loop.now + (configuration == nil ? LoopLimits.resolverReloadRetryDelay : DNSLimits.configurationTTL)
      if let configuration { handle(.configure(configuration)) }
      resume()
    }
  }

  /// Schedules a job on the event loop that starts pending lookups and delivers finished ones. The job handles a
  /// bounded batch and then reschedules itself, so that a burst does not starve other work.
  private func scheduleJob() {
    guard !isJobScheduled, !finishedLookups.isEmpty || (!pendingLookups.isEmpty && reloadTimer == nil) else { return }
    isJobScheduled = true
    loop.execute { [self] in
      for _ in 0..<LoopLimits.maxJobStartsPerIteration {
        guard reloadTimer == nil, let id = pendingLookups.popFirst() else { break }
        if let caller = callers[id] { handle(.lookUp(id, host: caller.host, group: caller.group)) }
      }
      for _ in 0..<LoopLimits.maxJobStartsPerIteration {
        guard let (id, resolution) = finishedLookups.popFirst() else { break }
        if let caller = callers.removeValue(forKey: id) { caller.completion(Self.result(resolution, for: caller.host)) }
      }
      isJobScheduled = false
      scheduleJob()
    }
  }

  /// Feeds an input to the state machine, performs the resulting effects, and sets the timer for the machine's next
  /// deadline. If an effect causes another input, that input is queued until all effects of the current input have been
  /// performed.
  private func handle(_ input: ResolverInput) {
    inputs.append(input)
    guard !isHandling else { return }
    isHandling = true
    for _ in 0..<LoopLimits.maxJobStartsPerIteration {
      guard let input = inputs.popFirst() else { break }
      machine.handle(input, at: MonotonicClock.now, into: &effects)
      for effect in effects { perform(effect) }
      effects.removeAll(keepingCapacity: true)
    }
    isHandling = false
    scheduleJob()
    // The loop above handles a limited number of inputs. If some are left, set the timer to fire at once, so that they
    // are handled next.
    let deadline = inputs.isEmpty ? machine.nextDeadline : loop.now
    guard deadline != timer?.deadline else { return }
    timer.take()?.handle.cancel()
    guard let deadline else { return }
    let scheduled = loop.schedule(at: deadline) { [self] in
      timer = nil
      handle(.tick)
    }
    timer = (deadline, scheduled)
  }

  private func perform(_ effect: ResolverEffect) {
    switch effect {
    case .send(let query, let id, let server, overTCP: false): sockets.send(query, id: id, to: server)
    case .send(let query, let id, let server, overTCP: true):
      tcpQueries[id] = TCPQuery(query, id: id, to: server, on: loop) { [self] in handle($0) }
    case .forget(let id):
      sockets.forget(id)
      tcpQueries.removeValue(forKey: id)?.close()
    case .resolveWithSystem(let host):
      systemResolver.lookUp(host, on: loop, timeout: LoopLimits.systemLookupTimeout) { [self] in
        handle(.systemResponded(host: host, resolution($0, for: host)))
      }
    case .finish(let id, let resolution): finishedLookups.append((id, resolution))
    }
  }

  private func resolution(_ outcome: SystemResolver.Outcome, for host: String) -> Resolution {
    switch outcome {
    case .success([]): return Resolution(.noAddress)
    case .success(let addresses): return Resolution(.success(addresses.map(\.ipBytes)), ttl: systemTTL)
    case .failure(let error):
      let text = error.errno == 0 ? error.context : error.description
      let reason = String(text.trimmingPrefix("resolve \(host): "))
      return Resolution(
        error.code == .timeout ? .timeout : error.code == .exhausted ? .exhausted(reason) : .system(reason))
    }
  }

  private static func result(_ resolution: Resolution, for host: String) -> Result<LookupResult, LoopError> {
    switch resolution.result {
    case .success(let ips): .success(LookupResult(ips: ips, ttl: resolution.ttl))
    case .failure(.exhausted(let reason)): .failure(LoopError(.exhausted, "resolve \(host): \(reason)"))
    case .failure(let failure): .failure(LoopError(.unresolved, "resolve \(host): \(failure)"))
    }
  }
}
