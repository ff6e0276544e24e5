import Batch
import Clockwork
import Flags
import Gossip
import Loop
import Net
import Postgres
import Role

/// A coordinator in a failover group: a set of coordinators that share a PostgreSQL journal, of which the one that
/// holds the lease is active.
///
/// It alternates between standing by and serving, on the same port. As a standby, it replays the journal into a local
/// cache. Each term (period as the active coordinator) gets a fresh `CoordinatorService`.
///
/// Guarded by: the loop's thread.
final class GroupMember: @unchecked Sendable {
  private let configuration: CoordinatorConfiguration
  private let options: DatabaseOptions
  private let lifecycle: RoleLifecycle
  private let database: JournalDatabase
  /// Holds the lock on the cache directory.
  private let opening: JournalOpening
  /// Replays the shared journal into the local cache.
  private let follower: JournalFollower
  private let api = StandbyAPI()
  /// The standby's HTTP server. Nil while the active service uses the port.
  private var server: HTTPServer?
  /// Set once the coordinator is active, or knows that it must stand by. Startup waits for this.
  private var hasInitialRole = false
  private var stepDownPolicy = StepDownPolicy()
  /// The ID of the group's key for encrypting secrets, as `compareKey` last saw it. It prevents logging the same
  /// mismatch after every poll.
  private var comparedKeyID: String?

  private var loop: EventLoop { lifecycle.loop }
  private var log: Log { lifecycle.log }

  private init(_ configuration: CoordinatorConfiguration, _ options: DatabaseOptions, _ lifecycle: RoleLifecycle) throws
  {
    self.configuration = configuration
    self.options = options
    self.lifecycle = lifecycle
    database = try JournalDatabase(options.url, name: options.name, on: lifecycle.loop)
    opening = try JournalOpening(locking: "\(configuration.dataDirectory)/cache")
    follower = JournalFollower(
      database, try JournalCache(opening.directory, on: lifecycle.loop, log: lifecycle.log),
      dataDirectory: configuration.dataDirectory, log: lifecycle.log)
  }

  /// Returns once the coordinator is either active or a standby.
  static func start(
    _ configuration: CoordinatorConfiguration, _ options: DatabaseOptions, _ lifecycle: RoleLifecycle
  ) async throws(StartError) -> RoleLifecycle.Running {
    do { return try await GroupMember(configuration, options, lifecycle).start() } catch {
      throw StartError(journal: error)
    }
  }

  private func start() async throws -> RoleLifecycle.Running {
    let http = try await lifecycle.listen { address throws(LoopError) in try listen(address) }
    // Warn before connecting, because an ignored setting may be the reason that connecting fails.
    if let ignored = options.ignoredVariables {
      log.warning("database_settings_ignored", ["variables": ignored, "cause": "this client does not support them"])
    }
    try await database.prepare { cause in
      let seconds = Int(DatabaseLimits.startWait.inSeconds)
      log.warning("database_awaited", ["cause": cause, "effect": "it keeps trying for \(seconds) s, and then exits"])
    }
    // If the database could not be migrated, the previous release can still use this cache.
    try opening.raiseFormat()
    try await database.create(identity: "\(options.name)-\(FencedWriter.makeToken())")
    try await checkSetup()
    let membership = try await lifecycle.join(http: http, dataDirectory: configuration.dataDirectory)
    let address =
      membership.meta.http.map { lifecycle.credentials.url(of: membership.name, at: $0) } ?? "http://\(http)"
    let candidate = Candidate(database, follower, address: address, keyID: options.key?.id, on: loop)
    let nodes = NodeProbe(membership, requestBuilder: lifecycle.credentials.requestBuilder, on: loop)
    candidate.reachesNode = nodes.reachesNode
    api.name = membership.name
    api.activeURL = { candidate.activeURL }
    api.forwarder = Forwarder(
      membership, requestBuilder: lifecycle.credentials.requestBuilder, address: address, on: loop, log: log)
    api.expiries = { membership.meta.expiries }
    api.groupMetrics = GroupMetrics(journal: options.name, hosts: database.hosts)
    membership.updateMeta { $0.isStandby = true }
    let electionTask = loop.spawn { [self] in await runElectionLoop(candidate, membership, at: http) }
    // Poll until the role is known. `sleep` throws if the task is cancelled.
    while !hasInitialRole, (try? await loop.sleep(for: .milliseconds(5))) != nil {}
    // A graceful shutdown does not wait for batches to end, because the next active coordinator continues them.
    let handOver: @Sendable () async -> Void = {
      electionTask.cancel()
      await electionTask.value
    }
    return RoleLifecycle.Running(membership: membership, http: http) { [self] in
      await handOver()
      await finishForwarding()
    } close: { [self] in
      await handOver()
      server?.close()
      nodes.close()
      api.forwarder?.close()
      database.close()
      await follower.cache.close()
      opening.close()
    }
  }

  /// Lets the forwarded requests in progress end, until the task is cancelled at the drain timeout.
  private func finishForwarding() async {
    server?.stopAccepting()
    while api.forwarder?.isIdle == false || server?.hasUnsentResponses == true {
      do { try await loop.sleep(for: .milliseconds(20)) } catch { return }
    }
  }

  /// Logs warnings about risky setups: secret files that anyone can access, a database without a synchronous replica,
  /// and local batches that will be ignored.
  private func checkSetup() async throws {
    for case let path? in [options.keyFile, options.url.passwordFile] {
      SecretFile.warnIfWorldAccessible(path, log: log)
    }
    if try await database.lacksSynchronousReplica() {
      log.warning(
        "no_synchronous_replica",
        [
          "database": options.url.description, "effect": "losing the database's disk may lose acknowledged results",
          "way_out": "set synchronous_standby_names, unless the database's storage is replicated",
        ])
    }
    if try !JournalDirectory(path: configuration.dataDirectory).owners.isEmpty {
      log.warning(
        "data_not_served",
        [
          "path": configuration.dataDirectory, "effect": "the batches in this directory are ignored",
          "way_out": "`ignareo import` copies them into the database; delete them afterwards",
        ])
    }
  }

  /// Logs an error if the group's stored key ID differs from this coordinator's. Called after every poll, because a
  /// coordinator that starts at the same time stores its key ID only once it is elected.
  private func compareKey(with stored: String?) {
    guard exchange(&comparedKeyID, with: stored) != stored, stored != nil, stored != options.key?.id else { return }
    log.error(
      "journal_key_differs",
      [
        "cause": options.keyFile.map { "\($0) is not the group's key" } ?? "no --journal-key-file",
        "effect": "when this coordinator is active, batches with secrets are paused",
        "way_out": "give every coordinator of the group the same --journal-key-file",
      ])
  }

  /// Starts the standby's HTTP server, and returns the bound address.
  @discardableResult private func listen(_ address: SocketAddress) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(
      loop: loop, address: address, hostNames: configuration.cluster.hostNames,
      limits: HTTPServerLimits(memory: configuration.cluster.memory), handler: api)
    self.server = server
    server.makeUrgent()
    lifecycle.credentials.secure(server)
    return server.localAddress
  }

  // MARK: Standing by

  /// Polls the lease, and serves whenever this coordinator is elected. Runs until its task is cancelled.
  private func runElectionLoop(_ candidate: Candidate, _ membership: Membership, at http: SocketAddress) async {
    var lastKnownActive: String?
    while !Task.isCancelled {
      var delay = DatabaseLimits.pollInterval
      do {
        if server == nil { try listen(http) }
        let progress = try await candidate.step()
        compareKey(with: candidate.head?.keyID)
        api.journalID = candidate.head?.groupID
        switch progress {
        case .catchingUp: delay = .zero
        case .waiting: hasInitialRole = true
        case .elected(let mandate):
          try await serve(mandate, membership, at: http)
          // Wait before claiming again, so that another standby, which may be healthier, gets the first chance.
          delay = DatabaseLimits.renewalInterval
          if !Task.isCancelled { try listen(http) }
        }
        api.failure = nil
      } catch is CancellationError {
        break
      } catch {
        reportFailure(StartError(journal: error).text)
        delay = DatabaseLimits.retryDelay
      }
      if let active = candidate.activeURL, active != lastKnownActive { log.info("standing_by", ["active": active]) }
      lastKnownActive = candidate.activeURL
      api.forwarder?.observe(lastKnownActive)
      if lastKnownActive != nil { hasInitialRole = true }
      try? await loop.sleep(for: delay)
    }
  }

  /// Records why this standby is failing, and logs the cause if it is new. Also lets startup finish, because the
  /// election loop keeps retrying.
  private func reportFailure(_ cause: String) {
    if cause != api.failure { log.warning("standby_failing", ["cause": cause, "effect": "it keeps trying"]) }
    api.failure = cause
    hasInitialRole = true
  }

  // MARK: Serving

  /// Serves as the active coordinator. Returns, with the lease released, when the term ends or the task is cancelled.
  ///
  /// - Parameter mandate: the result of the election. Its `head` is the journal's row in the database, which identifies
  ///   the latest commit.
  private func serve(_ mandate: Candidate.Mandate, _ membership: Membership, at http: SocketAddress)
    async throws
  {
    let head = mandate.head
    let writer = try FencedWriter(database, head: head, token: mandate.token, on: loop)
    // Report the writer's failures here until `PostgresStore` takes over this callback. The writer needs a new
    // connection, which a frozen PostgreSQL server never accepts.
    writer.onFailureChanged = { [self, weak writer] in
      if writer?.isOpen == true, let cause = writer?.failure { reportFailure(cause) }
    }
    let term = ActiveTerm(writer, database, on: loop, log: log)
    defer { membership.updateMeta { $0.isStandby = true } }
    try await term.run { [self] in
      let succession = try await Succession(
        mandate, database, follower, opening, writer: writer, key: options.key, on: loop, log: log)
      let collector = try GarbageCollector(database.hosts, journal: head.id, on: loop)
      let store = PostgresStore(writer, follower.cache, collector, on: loop)
      let service = CoordinatorService(
        try DurableEngine(store, on: loop, log: log), configuration, lifecycle, directory: opening.directory,
        secrets: succession.secrets)
      term.adopt(service)
      term.watch(store) { [self] health in
        let hasPeer = membership.members.contains {
          $0.meta.role == .coordinator && $0.isAlive && $0.name != membership.name
        }
        return stepDownPolicy.check(health, hasPeer: hasPeer, at: loop.now)
      }
      server.take()?.close()
      _ = try service.listen(http, names: configuration.cluster.hostNames, securedBy: lifecycle.credentials)
      service.isExposedUnauthenticated = lifecycle.isExposedUnauthenticated
      service.restore(succession.contents)
      let view = ClusterView(service: service, membership: membership, groupID: head.groupID)
      view.groupMetrics = api.groupMetrics
      term.serve(view, succession.term, cache: opening.directory)
      membership.updateMeta { $0.isStandby = false }
      log.info("active", ["journal": options.name, "epoch": "\(succession.term.epoch)"])
      api.failure = nil
      hasInitialRole = true
    }
  }
}
