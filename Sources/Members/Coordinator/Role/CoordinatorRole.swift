import Batch
import Clockwork
import Flags
import Gossip
import Loop
import Net
import Role

/// The entry point of a coordinator process: opens the journal, starts the `CoordinatorService`, and joins the cluster.
package enum CoordinatorRole {
  /// Runs on the calling thread until the coordinator has drained (shut down gracefully).
  ///
  /// - Returns: the exit status: 0 after a drain, 2 for a usage error, and 1 if the coordinator could not start.
  package static func run(_ configuration: CoordinatorConfiguration) -> Int32 {
    RoleLifecycle.run(configuration.cluster, role: .coordinator) { lifecycle in
      if let path = configuration.callbackSecretFile { SecretFile.warnIfWorldAccessible(path, log: lifecycle.log) }
      if case .postgres(let database) = configuration.journal {
        return try await GroupMember.start(configuration, database, lifecycle)
      }
      let opening = try open(configuration)
      let keeper = opening.map { StampKeeper($0.directory, log: lifecycle.log) }
      let service = CoordinatorService(
        try engine(opening, keeper, lifecycle), configuration, lifecycle, directory: opening?.directory,
        secrets: opening.map {
          SecretFiles(directory: "\($0.directory.path)/secrets", on: lifecycle.loop, log: lifecycle.log)
        })
      do {
        return try await start(service, opening, keeper, configuration, lifecycle)
      } catch {
        await service.close()
        opening?.close()
        throw error
      }
    }
  }

  /// Opens and locks the journal's directory. Returns nil for an in-memory journal.
  private static func open(_ configuration: CoordinatorConfiguration) throws(StartError) -> JournalOpening? {
    guard case .files = configuration.journal else { return nil }
    do throws(JournalOpening.Refusal) {
      return try JournalOpening(locking: configuration.dataDirectory)
    } catch {
      throw StartError(error.text, exitStatus: 1)
    }
  }

  private static func engine(
    _ opening: JournalOpening?, _ keeper: StampKeeper?, _ lifecycle: RoleLifecycle
  ) throws(LoopError) -> any JournalEngine {
    guard let opening else {
      lifecycle.log.warning("batches_in_memory", ["why": "--journal memory: all batches are lost on restart"])
      return try MemoryEngine(on: lifecycle.loop)
    }
    return try DurableEngine(directory: opening.directory, keeper: keeper, on: lifecycle.loop, log: lifecycle.log)
  }

  private static func start(
    _ service: CoordinatorService, _ opening: JournalOpening?, _ keeper: StampKeeper?,
    _ configuration: CoordinatorConfiguration, _ lifecycle: RoleLifecycle
  ) async throws -> RoleLifecycle.Running {
    let http = try await lifecycle.listen { address throws(LoopError) in
      try service.listen(address, names: configuration.cluster.hostNames, securedBy: lifecycle.credentials)
    }
    if let opening, let keeper {
      let contents = try await offLoop("journal-open", lifecycle) { () throws(JournalOpening.Refusal) in
        // Only now, so that the previous release can take over again from a coordinator that could not listen.
        try opening.raiseFormat()
        return try keeper.start { opening.readBatches() }
      }
      service.restore(contents)
    }
    let membership = try await lifecycle.join(http: http, dataDirectory: configuration.dataDirectory)
    service.isExposedUnauthenticated = lifecycle.isExposedUnauthenticated
    let view = ClusterView(service: service, membership: membership)
    service.serve(
      view.apiEnvironment, term: try await beginTerm(opening, membership.name, lifecycle),
      // `raiseEpoch` durably stores an updated term. With an in-memory journal, it succeeds immediately.
      raiseEpoch: opening?.termFile.raiseEpoch(on: lifecycle.loop) ?? { $1(nil) })
    return RoleLifecycle.Running(
      membership: membership, http: http, drain: { await service.drain() },
      close: {
        view.close()
        await service.close()
        opening?.close()
      })
  }

  /// Starts a new term: the record of this process's ownership of the journal, which lets nodes reject earlier
  /// coordinator processes.
  private static func beginTerm(
    _ opening: JournalOpening?, _ name: String, _ lifecycle: RoleLifecycle
  ) async throws -> JournalTerm {
    guard let opening else { return .transient(identity: name, now: WallClock.now, token: .random(in: 0 ... .max)) }
    return try await offLoop("journal-term", lifecycle) { () throws(JournalOpening.Refusal) in
      try opening.beginTerm(as: name)
    }
  }

  /// Runs a blocking step of the start on another thread.
  private static func offLoop<Value: Sendable>(
    _ name: String, _ lifecycle: RoleLifecycle, _ step: @escaping @Sendable () throws(JournalOpening.Refusal) -> Value
  ) async throws -> Value {
    let result = try await BlockingCall.run(name, on: lifecycle.loop) { Result(catching: step) }
    do throws(JournalOpening.Refusal) { return try result.get() } catch {
      throw StartError(error.text, exitStatus: 1)
    }
  }
}

extension CoordinatorService {
  /// Creates a service from the command-line configuration. `directory` is the directory of the journal's files, or nil
  /// for an in-memory journal.
  convenience init(
    _ engine: any JournalEngine, _ configuration: CoordinatorConfiguration, _ lifecycle: RoleLifecycle,
    directory: JournalDirectory?, secrets: (any SecretVault)?
  ) {
    var retention = configuration.retention
    if !engine.isDurable { retention.limit(toMemory: configuration.cluster.memory) }
    self.init(
      loop: lifecycle.loop, journal: Journal(engine), log: lifecycle.log, keep: retention,
      callbacks: CallbackRules(secret: configuration.callbackSecret), memory: configuration.cluster.memory,
      requestBuilder: lifecycle.credentials.requestBuilder, targets: lifecycle.targetGuard, secrets: secrets,
      directory: directory)
    dispatcher.setGrace(configuration.cluster.grace)
  }
}
