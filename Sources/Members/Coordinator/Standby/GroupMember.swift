import Batch
import Clockwork
import Flags
import Gossip
import Loop
import Net
import Postgres
import Role

/// A coordinator whose journal is in PostgreSQL. It alternates between standing by and serving, on the same port, and
/// each term has a fresh service.
///
/// Guarded by: the loop's thread.
final class GroupMember: @unchecked Sendable {
  private let configuration: CoordinatorConfiguration
  private let options: DatabaseOptions
  private let lifecycle: RoleLifecycle
  private let database: JournalDatabase
  /// Holds the lock on the cache.
  private let opening: JournalOpening
  private let follower: JournalFollower
  private let api = StandbyAPI()
  /// Nil while the service has the port.
  private var server: HTTPServer?
  /// Set once the coordinator is active, or knows that it has to stand by.
  private var hasSettled = false
  private var stepDown = StepDownPolicy()
  /// The journal's key when it was last compared with this coordinator's.
  private var comparedKeyID: String?

  private var loop: EventLoop { lifecycle.loop }
  private var log: Log { lifecycle.log }

  private init(_ configuration: CoordinatorConfiguration, _ options: DatabaseOptions, _ lifecycle: RoleLifecycle) throws
  {
    (self.configuration, self.options, self.lifecycle) = (configuration, options, lifecycle)
    database = try JournalDatabase(options.url, name: options.name, on: lifecycle.loop)
    opening = try JournalOpening("\(configuration.dataFolder)/cache")
    follower = JournalFollower(
      database, try JournalCache(opening.folder, on: lifecycle.loop, log: lifecycle.log),
      dataDirectory: configuration.dataFolder, log: lifecycle.log)
  }

  /// Returns once the coordinator serves or stands by.
  static func start(
    _ configuration: CoordinatorConfiguration, _ options: DatabaseOptions, _ lifecycle: RoleLifecycle
  ) async throws(StartError) -> RoleLifecycle.Running {
    do { return try await GroupMember(configuration, options, lifecycle).start() } catch {
      throw StartError(journal: error)
    }
  }

  private func start() async throws -> RoleLifecycle.Running {
    let http = try await lifecycle.listen { address throws(LoopError) in try listen(address) }
    // Before connecting, because an ignored setting may be why that fails.
    if let ignored = options.ignoredVariables {
      log.warning("database_settings_ignored", ["variables": ignored, "cause": "this client does not support them"])
    }
    try await database.prepare { cause in
      let seconds = Int(DatabaseLimits.startWait.inSeconds)
      log.warning("database_awaited", ["cause": cause, "effect": "it keeps trying for \(seconds) s, and then exits"])
    }
    try await database.create(identity: "\(options.name)-\(FencedWriter.makeToken())")
    try await checkSetup()
    let membership = try await Membership.start(
      lifecycle.options.membership, role: .coordinator, http: http, dataDirectory: configuration.dataFolder, on: loop,
      log: log)
    let address =
      membership.meta.http.map { lifecycle.credentials.url(of: membership.name, at: $0) } ?? "http://\(http)"
    let candidate = Candidate(database, follower, address: address, keyID: options.key?.id, on: loop)
    let nodes = NodeProbe(membership, calls: lifecycle.credentials.requestBuilder, on: loop)
    candidate.reachesNode = nodes.reachesNode
    (api.name, api.active) = (membership.name, { candidate.active })
    api.forwarder = Forwarder(
      membership, calls: lifecycle.credentials.requestBuilder, address: address, on: loop, log: log)
    api.expiries = { membership.meta.expiries }
    api.groupMetrics = GroupMetrics(journal: options.name, hosts: database.hosts)
    membership.updateMeta { $0.isStandby = true }
    let life = loop.spawn { [self] in await live(candidate, membership, at: http) }
    while !hasSettled, (try? await loop.sleep(for: .milliseconds(5))) != nil {}
    // Batches need not end first: the next active coordinator continues them.
    let handOver: @Sendable () async -> Void = {
      life.cancel()
      await life.value
    }
    return RoleLifecycle.Running(membership: membership, http: http, drain: handOver) { [self] in
      await handOver()
      server?.close()
      nodes.close()
      api.forwarder?.close()
      database.close()
      await follower.cache.close()
      opening.close()
    }
  }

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
    if try !JournalFolder(path: configuration.dataFolder).owners.isEmpty {
      log.warning(
        "data_not_served",
        [
          "path": configuration.dataFolder, "effect": "the batches in this directory are ignored",
          "way_out": "`ignareo import` copies them into the database; delete them afterwards",
        ])
    }
  }

  /// After every poll, because a coordinator that starts at the same time stores its key only when it is elected.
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

  /// Runs until its task is cancelled.
  private func live(_ candidate: Candidate, _ membership: Membership, at http: SocketAddress) async {
    var known: String?
    while !Task.isCancelled {
      var pause = DatabaseLimits.poll
      do {
        if server == nil { try listen(http) }
        let progress = try await candidate.step()
        compareKey(with: candidate.head?.keyID)
        api.journalID = candidate.head?.groupID
        switch progress {
        case .catchingUp: pause = .zero
        case .waiting: hasSettled = true
        case .elected(let mandate):
          try await serve(mandate, membership, at: http)
          // Another standby, whose term may last longer, has the first chance.
          pause = DatabaseLimits.renewal
          if !Task.isCancelled { try listen(http) }
        }
        api.trouble = nil
      } catch is CancellationError {
        break
      } catch {
        report(StartError(journal: error).text)
        pause = DatabaseLimits.retry
      }
      if let active = candidate.active, active != known { log.info("standing_by", ["active": active]) }
      known = candidate.active
      api.forwarder?.observe(known)
      if known != nil { hasSettled = true }
      try? await loop.sleep(for: pause)
    }
  }

  private func report(_ cause: String) {
    if cause != api.trouble { log.warning("standby_failing", ["cause": cause, "effect": "it keeps trying"]) }
    (api.trouble, hasSettled) = (cause, true)
  }

  // MARK: Serving

  /// Returns when the coordinator is deposed or the task is cancelled, with the lease released.
  private func serve(_ mandate: Candidate.Mandate, _ membership: Membership, at http: SocketAddress)
    async throws
  {
    let head = mandate.head
    let writer = try FencedWriter(database, head: head, token: mandate.token, on: loop)
    // Until the store reports it. The writer needs a new connection, which a frozen postmaster never accepts.
    writer.onTrouble = { [self, weak writer] in if writer?.isOpen == true, let cause = writer?.trouble { report(cause) }
    }
    let term = ActiveTerm(writer, database, on: loop, log: log)
    defer { membership.updateMeta { $0.isStandby = true } }
    try await term.run { [self] in
      let succession = try await Succession(
        mandate, database, follower, opening, writer: writer, key: options.key, on: loop, log: log)
      let collector = try GarbageCollector(database.hosts, journal: head.id, on: loop)
      let store = PostgresStore(writer, follower.cache, collector, on: loop)
      let service = CoordinatorService(
        try DurableEngine(store, on: loop, log: log), configuration, lifecycle, folder: opening.folder,
        secrets: succession.secrets)
      term.adopt(service)
      term.watch(store) { [self] health in
        let hasPeer = membership.members.contains {
          $0.meta.role == .coordinator && $0.isAlive && $0.name != membership.name
        }
        return stepDown.check(health, hasPeer: hasPeer, at: loop.now)
      }
      server.take()?.close()
      _ = try service.listen(http, names: configuration.cluster.hostNames, lockedBy: lifecycle.credentials)
      service.isOpen = lifecycle.isExposedUnauthenticated(at: http)
      service.restore(succession.contents)
      let view = ClusterView(service: service, membership: membership, journalID: head.groupID)
      view.groupMetrics = api.groupMetrics
      term.serve(view, succession.term, cache: opening.folder)
      membership.updateMeta { $0.isStandby = false }
      log.info("active", ["journal": options.name, "epoch": "\(succession.term.epoch)"])
      (api.trouble, hasSettled) = (nil, true)
    }
  }
}
