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
  /// When it last gave up the lease because of its disk.
  private var yieldedAt: Instant?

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
    try await database.prepare()
    try await database.create(identity: "\(options.name)-\(FencedWriter.makeToken())")
    try await checkSetup()
    let membership = try await Membership.start(
      lifecycle.options.membership, role: .coordinator, http: http, dataFolder: configuration.dataFolder, on: loop,
      log: log)
    let address = membership.meta.http.map { lifecycle.locks.url(of: membership.name, at: $0) } ?? "http://\(http)"
    let candidate = Candidate(database, follower, address: address, keyID: options.key?.id, on: loop)
    (api.name, api.active) = (membership.name, { candidate.active })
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
      database.close()
      await follower.cache.close()
      opening.close()
    }
  }

  private func checkSetup() async throws {
    if let path = options.keyFile { SecretFile.check(path, log: log) }
    if try await database.lacksSynchronousReplica() {
      log.warning(
        "no_synchronous_replica",
        [
          "database": options.url.description, "effect": "losing the database's disk may lose acknowledged results",
          "way_out": "set synchronous_standby_names, unless the database's storage is replicated",
        ])
    }
    if let stored = try await database.head().keyID, stored != options.key?.id {
      log.warning(
        "journal_key_differs",
        [
          "effect": "after a takeover, batches with secrets are paused",
          "way_out": "give every coordinator of the group the same --journal-key-file",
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

  @discardableResult private func listen(_ address: SocketAddress) throws(LoopError) -> SocketAddress {
    let server = try HTTPServer(
      loop: loop, address: address, names: configuration.cluster.ownNames,
      limits: HTTPServerLimits(memory: configuration.cluster.memory), handler: api)
    self.server = server
    lifecycle.locks.close(server)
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
        switch try await candidate.step() {
        case .catchingUp: pause = .zero
        case .waiting: hasSettled = true
        case .elected(let head, let token):
          try await serve(after: head, token: token, membership, at: http)
          // Another standby, whose term may last longer, has the first chance.
          pause = DatabaseLimits.renewal
          if !Task.isCancelled { try listen(http) }
        }
        api.trouble = nil
      } catch is CancellationError {
        break
      } catch {
        let cause = StartError(journal: error).text
        if cause != api.trouble { log.warning("standby_failing", ["cause": cause, "effect": "it keeps trying"]) }
        (api.trouble, hasSettled, pause) = (cause, true, DatabaseLimits.retry)
      }
      if let active = candidate.active, active != known { log.info("standing_by", ["active": active]) }
      known = candidate.active
      if known != nil { hasSettled = true }
      try? await loop.sleep(for: pause)
    }
  }

  // MARK: Serving

  /// Not often, because the other coordinator may be of another group, or no healthier.
  private func mayYield(in membership: Membership) -> Bool {
    guard yieldedAt.map({ loop.now - $0 > DatabaseLimits.yieldInterval }) ?? true,
      membership.members.contains(where: { $0.meta.role == .coordinator && $0.isAlive && $0.name != membership.name })
    else { return false }
    yieldedAt = loop.now
    return true
  }

  /// Returns when the coordinator is deposed or the task is cancelled, with the lease released.
  private func serve(after head: JournalHead, token: String, _ membership: Membership, at http: SocketAddress)
    async throws
  {
    let writer = try FencedWriter(database, head: head, token: token, on: loop)
    let term = ActiveTerm(writer, on: loop, log: log)
    try await term.run { [self] in
      let succession = try await Succession(
        after: head, database, follower, opening, writer: writer, key: options.key, on: loop, log: log)
      let collector = try GarbageCollector(options.url, journal: head.id, on: loop)
      let store = PostgresStore(writer, follower.cache, collector, on: loop)
      let service = CoordinatorService(
        try DurableEngine(store, on: loop, log: log), configuration, lifecycle, folder: opening.folder,
        secrets: succession.secrets)
      term.adopt(service)
      term.watch(store) { [self] in mayYield(in: membership) }
      server.take()?.close()
      _ = try service.listen(http, names: configuration.cluster.ownNames, lockedBy: lifecycle.locks)
      service.isOpen = lifecycle.isOpen(at: http)
      service.restore(succession.contents)
      term.serve(ClusterView(service: service, membership: membership), succession.term, cache: opening.folder)
      log.info("active", ["journal": options.name, "epoch": "\(succession.term.epoch)"])
      (api.trouble, hasSettled) = (nil, true)
    }
  }
}
