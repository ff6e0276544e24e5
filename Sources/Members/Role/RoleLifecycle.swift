import Clockwork
package import Flags
import Glibc
package import Gossip
package import Loop
package import Net

/// The process lifecycle of a cluster member in either role: set up, start, report readiness, serve until a stop is
/// requested, drain (finish running work), leave the cluster and exit. The roles are node, which runs tasks (units of
/// work, such as fetching a URL), and coordinator, which distributes tasks to nodes.
///
///     RoleLifecycle.run(options, role: .node) { lifecycle in … return RoleLifecycle.Running(…) }
///
/// Guarded by: the loop's thread; other threads only schedule work on the loop.
package final class RoleLifecycle: @unchecked Sendable {
  /// A node or coordinator that has started: its cluster membership, its API address and its shutdown callbacks.
  package struct Running: Sendable {
    package let membership: Membership
    /// The bound address of the role's HTTP API.
    package let http: SocketAddress
    /// Stops accepting work and returns when running work has finished. It runs in a Swift task that is canceled when
    /// the drain timeout passes, unless `boundsOwnDrain` is true.
    package let drain: @Sendable () async -> Void
    /// Closes the role's remaining resources. Called after the member has left the cluster.
    package let close: @Sendable () async -> Void
    /// Whether `drain` applies the drain timeout itself, as a node does task by task.
    package let boundsOwnDrain: Bool
    /// Returns the number of direct tasks that the drain has cancelled. A direct task is one that a client submitted to
    /// this node rather than to a coordinator, so no other member knows about it. Called on the loop.
    package let lostDirectTasks: @Sendable () -> Int

    package init(
      membership: Membership, http: SocketAddress, drain: @escaping @Sendable () async -> Void,
      close: @escaping @Sendable () async -> Void, boundsOwnDrain: Bool = false,
      lostDirectTasks: @escaping @Sendable () -> Int = { 0 }
    ) {
      self.boundsOwnDrain = boundsOwnDrain
      self.lostDirectTasks = lostDirectTasks
      self.membership = membership
      self.http = http
      self.drain = drain
      self.close = close
    }
  }

  private enum State {
    // `mustStop` is true if a stop was requested during startup.
    case starting(mustStop: Bool)
    case running(Running)
    case stopping
    case stopped(exitStatus: Int32)
  }

  package let options: ClusterOptions
  package let role: MemberRole
  /// The main event loop, on the thread that called `run`. It runs gossip and the HTTP API.
  package let loop: EventLoop
  package let log: Log
  package let credentials: MemberCredentials
  /// The SSRF guard, which restricts the destinations of the requests that tasks make.
  package let targetGuard: TargetGuard
  private var state = State.starting(mustStop: false)
  /// The Swift task that starts the role. Startup can take minutes, so a stop request cancels this task instead of
  /// waiting for it.
  private var startupTask: Task<Void, Never>?
  private var signals: Signals?
  private var stopSignals = StopSignals()
  /// Reaps orphaned processes that were reparented to this one, so that they do not remain zombies.
  private var orphanReaper: OrphanReaper?
  /// Set before the role's `start` function runs.
  private var resolvedAddresses: MemberAddresses?
  /// Terminates the process immediately with the given exit status, without cleanup.
  private let exitImmediately: (Int32) -> Void
  /// Announces that the member is ready. By default it prints the line to standard output.
  private let announceReady: (ReadyLine) -> Void

  init(
    _ options: ClusterOptions, _ role: MemberRole, _ loop: EventLoop, _ log: Log,
    credentials: LoadedCredentials = LoadedCredentials(),
    announceReady: ((ReadyLine) -> Void)? = nil, exitImmediately: @escaping (Int32) -> Void = { _exit($0) }
  ) {
    self.options = options
    self.role = role
    self.loop = loop
    self.log = log
    self.announceReady = announceReady ?? { $0.write(log: log) }
    self.exitImmediately = exitImmediately
    self.credentials = MemberCredentials(options.credentials, credentials, role: role, on: loop, log: log)
    targetGuard = TargetGuard(options.targets)
  }

  /// Runs a role on the calling thread until it stops.
  ///
  /// - Parameter start: starts the role, on the loop. If it throws, the error is printed to standard error and `run`
  ///   returns.
  /// - Returns: the exit status: 0 after a requested stop, 2 for a usage error, 1 if the role could not start or lost a
  ///   name conflict.
  package static func run(
    _ options: ClusterOptions, role: MemberRole,
    start: @escaping @Sendable (RoleLifecycle) async throws -> Running
  ) -> Int32 {
    var options = options
    let credentials: LoadedCredentials
    do throws(UsageError) {
      credentials = try LoadedCredentials(reading: options.credentials)
      try credentials.resolveMemberName(&options.membership)
    } catch {
      printError(error.text, as: role)
      return UsageError.exitStatus
    }
    // SIGHUP reloads the credentials. If there are no credential files, SIGHUP keeps its default action, so a terminal
    // hangup ends the process.
    let signals = [SIGTERM, SIGINT] + (options.credentials.isEmpty ? [] : [SIGHUP])
    let closedStreams = ProcessSetup.closedStandardStreams
    ProcessSetup.raiseOpenFileLimit()
    ProcessSetup.ignoreBrokenPipes()
    ProcessSetup.retainFreedPages()
    // Block the signals before any thread starts, so that all threads inherit the mask.
    Signals.block(signals)
    let log = Log(level: options.logLevel.level, format: options.logFormat.format, process: options.membership.name)
    if !closedStreams.isEmpty {
      log.warning(
        "standard_stream_closed",
        ["descriptors": closedStreams.map(String.init).joined(separator: ","), "effect": "output to them is discarded"])
    }
    do throws(LoopError) {
      let lifecycle = RoleLifecycle(options, role, try EventLoop(name: "main"), log, credentials: credentials)
      return lifecycle.run(signals: signals, start)
    } catch {
      printError("cannot start: \(error)", as: role)
      return 1
    }
  }

  func run(signals: [Int32], _ start: @escaping @Sendable (RoleLifecycle) async throws -> Running) -> Int32 {
    loop.execute { [self] in
      do throws(LoopError) {
        self.signals = try Signals(signals, on: loop) { [self] in received(signal: $0) }
      } catch {
        return failed(error)
      }
      orphanReaper = OrphanReaper(on: loop)
      self.startupTask = loop.spawn { [self] in
        do {
          let addresses = try await MemberAddresses(resolving: options, role: role, on: loop, log: log)
          try Exposure.check(addresses, of: options, role: role)
          resolvedAddresses = addresses
          started(try await start(self))
        } catch { failed(error) }
      }
    }
    loop.run()
    if case .stopped(let exitStatus) = state { return exitStatus }
    preconditionFailure("the loop of a \(role) stopped in state \(state)")
  }

  private var addresses: MemberAddresses {
    guard let resolvedAddresses else { preconditionFailure("a \(role) needs its addresses before it has started") }
    return resolvedAddresses
  }

  /// Whether the API is unauthenticated and listens beyond loopback.
  package var isExposedUnauthenticated: Bool { !credentials.requiresAuthentication && !addresses.http.isLoopback }

  /// Calls `bind` with the address of the HTTP API. Returns the bound address.
  package func listen(
    _ bind: (SocketAddress) throws(LoopError) -> SocketAddress
  ) async throws(StartError) -> SocketAddress {
    try await ListeningAddress.bind(addresses.http, flag: MemberPort.http.flag, on: loop, log: log, bind)
  }

  /// Binds the gossip port and starts to join the cluster. For the parameters, see `Membership.start`.
  package func join(
    http: SocketAddress, tags: [String: String] = [:], dataDirectory: String? = nil
  ) async throws(StartError) -> Membership {
    var options = options.membership
    options.ownHost = addresses.ownHost
    return try await Membership.start(
      options, role: role, http: http, gossip: addresses.gossip, tags: tags, dataDirectory: dataDirectory,
      on: loop, log: log)
  }

  /// Starts a drain, as SIGTERM does; used by `POST /drain`. Idempotent and safe to call from any thread.
  package func requestDrain() {
    loop.execute { [self] in stop(because: "request") }
  }

  // MARK: Running on the loop

  private func started(_ running: Running) {
    guard case .starting(let mustStop) = state else { return }
    guard !running.membership.hasLostName else {
      state = .running(running)
      return exitAfterNameConflict(running)
    }
    state = .running(running)
    let membership = running.membership
    let http = running.http
    announceReady(
      ReadyLine(
        role: role, name: membership.name, http: http.description, gossip: membership.boundAddress.description))
    logLimits()
    if isExposedUnauthenticated { membership.updateMeta { $0.isUnauthenticated = true } }
    watchCoordinators(membership)
    TargetGuardUpdater.start(targetGuard, membership, http: http, on: loop)
    log.info(
      "ready",
      [
        "name": membership.name, "http": "\(http)", "gossip": "\(membership.boundAddress)",
        "advertised_http": membership.meta.http.map { "\($0)" } ?? "", "advertised_gossip": "\(membership.address)",
      ])
    membership.onNameLost = { [weak self] in self?.exitAfterNameConflict(running) }
    if mustStop { stop(because: "signal") }
  }

  /// Records in `credentials` which members are coordinators, because a client with a coordinator's certificate is
  /// granted more access.
  private func watchCoordinators(_ membership: Membership) {
    credentials.attach(to: membership)
    for member in membership.members { credentials.recordIfCoordinator(member) }
    membership.observe { [credentials] _, member in credentials.recordIfCoordinator(member) }
  }

  /// The lowest open file limit that causes no warning. Below it, file descriptors would run out before any other
  /// resource.
  private static let minRecommendedOpenFiles = 4_096

  private func logLimits() {
    let files = ProcessSetup.openFileLimit
    log.info("limits", ["open_files": "\(files)", "memory_bytes": "\(options.memory)"])
    if options.memory > MachineMemory.bytes {
      log.warning(
        "memory_overcommitted",
        [
          "available_bytes": "\(MachineMemory.bytes)", "effect": "the kernel may kill this member under load",
          "way_out": "lower or omit --memory",
        ])
    }
    guard files < Self.minRecommendedOpenFiles else { return }
    log.warning(
      "few_open_files",
      ["open_files": "\(files)", "effect": "tasks wait for a free connection", "way_out": "ulimit -n 65536"])
  }

  /// Shuts down because this member lost a name conflict: another live process uses the same member name. No leave
  /// message is sent: it identifies a member by name, so the cluster would apply it to the member that kept the name.
  private func exitAfterNameConflict(_ running: Running) {
    guard case .running = state else { return }
    state = .stopping
    Self.printError(running.membership.nameLostText, as: role)
    loop.spawn { [self] in
      running.membership.close()
      await running.close()
      end(exitStatus: 1)
    }
  }

  private func failed(_ error: any Error) {
    if case .starting(mustStop: true) = state {
      log.info("stopped", ["cause": "a stop was requested before it was ready"])
      return end(exitStatus: 0)
    }
    let (text, exitStatus): (String, Int32) =
      switch error {
      case let error as StartError: (error.text, error.exitStatus)
      case let error as UsageError: (error.text, UsageError.exitStatus)
      default: ("cannot start: \(error)", 1)
      }
    Self.printError(text, as: role)
    end(exitStatus: exitStatus)
  }

  func received(signal: Int32) {
    loop.assertCurrent()
    guard signal != SIGHUP else { return credentials.reload() }
    switch stopSignals.record(at: loop.now) {
    case .stop: stop(because: signal == SIGINT ? "SIGINT" : "SIGTERM")
    case .ignore: break
    case .exitImmediately:
      log.warning("stopped_at_once", ["cause": "a second signal"])
      // Exit with 128 plus the signal number, the shell's convention, to show that running work was interrupted.
      exitImmediately(128 + signal)
    }
  }

  private func stop(because cause: String) {
    switch state {
    case .starting:
      state = .starting(mustStop: true)
      startupTask?.cancel()
    case .running(let running):
      state = .stopping
      log.info("draining", ["cause": cause, "timeout_s": "\(drainTimeout.inSeconds)"])
      loop.spawn { [self] in
        await drain(running)
        await announceLostTasks(running)
        await running.membership.leave()
        await running.close()
        running.membership.close()
        log.info("stopped", ["name": running.membership.name])
        end(exitStatus: 0)
      }
    case .stopping, .stopped: break
    }
  }

  private var drainTimeout: Duration { options.drainTimeout ?? ClusterOptions.defaultDrainTimeout }

  /// Drains the role. Returns when its work has finished or the drain timeout has passed, whichever comes first.
  private func drain(_ running: Running) async {
    running.membership.updateMeta { $0.isDraining = true }
    guard !running.boundsOwnDrain else { return await running.drain() }
    let work = loop.spawn { await running.drain() }
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      let resumeOnce = OnceCallback { continuation.resume() }
      let timer = loop.schedule(after: drainTimeout) { [log] in
        log.warning("drain_timeout", ["way_out": "--drain-timeout gives running tasks more time"])
        work.cancel()
        resumeOnce.call()
      }
      loop.spawn {
        await work.value
        timer.cancel()
        resumeOnce.call()
      }
    }
  }

  /// Gossips the number of direct tasks that the drain left unfinished, then waits three gossip intervals for the
  /// update to spread. Without the wait, the leave message that follows would replace the update in the broadcast
  /// queue.
  private func announceLostTasks(_ running: Running) async {
    guard case let count = running.lostDirectTasks(), count > 0 else { return }
    running.membership.updateMeta { $0.lostDirectTasks = count }
    try? await loop.sleep(for: running.membership.gossipInterval * 3)
  }

  private func end(exitStatus: Int32) {
    signals?.close()
    orphanReaper?.close()
    state = .stopped(exitStatus: exitStatus)
    loop.stop()
  }

  /// Prints an error to standard error in the CLI's format: `ignareo node: reason`.
  package static func printError(_ text: String, as role: MemberRole) {
    let line = Array("ignareo \(role.rawValue): \(text)\n".utf8)
    _ = line.withUnsafeBytes { write(STDERR_FILENO, $0.baseAddress, $0.count) }
  }
}
