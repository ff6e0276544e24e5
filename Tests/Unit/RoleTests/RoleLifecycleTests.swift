import Clockwork
import Dispatch
import Flags
import Gossip
import HTTP
import JSON
import Loop
import Swim
import Testing

@testable import Role

@Suite("Role lifecycle", .timeLimit(.minutes(2))) struct RoleLifecycleTests {
  /// A thread-safe, ordered record of lifecycle events.
  private final class EventLog: Sendable {
    private let lines = Lock<[String]>([])
    func record(_ line: String) { lines.withLock { $0.append(line) } }
    var all: [String] { lines.withLock { $0 } }
  }

  private static func options(drainTimeout: Duration = .seconds(30)) -> ClusterOptions {
    var options = ClusterOptions()
    options.gossip = Authority(host: "127.0.0.1", port: 0)
    options.drainTimeout = drainTimeout
    options.membership = member("n")
    return options
  }

  private static func member(_ name: String) -> MembershipOptions {
    var options = MembershipOptions()
    options.name = name
    options.profile = .local
    return options
  }

  /// Runs a role on its own thread and returns its exit status. It handles no signals, because those belong to the test
  /// process.
  private func run(
    _ options: ClusterOptions, _ events: EventLog,
    start: @escaping @Sendable (RoleLifecycle) async throws -> RoleLifecycle.Running
  ) async throws -> Int32 {
    let loop = try EventLoop(name: "role")
    let lifecycle = RoleLifecycle(options, .node, loop, .silent) { line in
      events.record(((try? JSONValue.parse(line.bytes.dropLast()))?["event"]?.string) ?? "no ready line")
    }
    return try await onThread { lifecycle.run(signals: [], start) }
  }

  /// Runs the blocking `body` on its own thread. The result is awaited on an event loop, because Thread Sanitizer does
  /// not track a continuation across threads.
  private func onThread(_ body: @escaping @Sendable () -> Int32) async throws -> Int32 {
    let waiting = try EventLoop.start(name: "role-end")
    defer { waiting.stop() }
    return await waiting.spawn {
      await withUnsafeContinuation { (continuation: UnsafeContinuation<Int32, Never>) in
        DispatchQueue(label: "role").async {
          let status = body()
          waiting.execute { continuation.resume(returning: status) }
        }
      }
    }.value
  }

  private static func serve(
    _ lifecycle: RoleLifecycle, _ events: EventLog, drain: @escaping @Sendable () async -> Void = {}
  ) async throws -> RoleLifecycle.Running {
    let http = SocketAddress(ip: "127.0.0.1", port: 55568)!
    let membership = try await lifecycle.join(http: http)
    return RoleLifecycle.Running(
      membership: membership, http: http,
      drain: {
        events.record("drain")
        await drain()
      }, close: { events.record("close") })
  }

  @Test("a drain request during startup cancels the startup and exits with status 0")
  func stoppedWhileStarting() async throws {
    let events = EventLog()
    let status = try await run(Self.options(), events) { lifecycle in
      lifecycle.requestDrain()
      try await lifecycle.loop.sleep(for: .seconds(600))
      return try await Self.serve(lifecycle, events)
    }
    #expect(status == 0 && events.all.isEmpty)
  }

  @Test("a role reports ready, drains on request, leaves the cluster, closes, and exits with status 0")
  func drains() async throws {
    let witness = try await Witness(Self.member("w"))
    var options = Self.options()
    options.membership.join = [witness.gossip]
    let events = EventLog()
    let status = try await run(options, events) { lifecycle in
      let running = try await Self.serve(lifecycle, events) {
        if await witness.sees("n", { $0.meta.isDraining }) { events.record("seen draining") }
      }
      lifecycle.requestDrain()
      lifecycle.requestDrain()
      return running
    }
    #expect(status == 0 && events.all == ["ready", "drain", "seen draining", "close"])
    #expect(await witness.sees("n") { $0.state == .left })
    await witness.end()
  }

  @Test("a burst of signals during a requested drain does not abort the process, but a later signal does")
  func signalAfterRequest() async throws {
    let events = EventLog()
    let loop = try EventLoop(name: "role")
    let lifecycle = RoleLifecycle(
      Self.options(), .node, loop, .silent, announceReady: { _ in },
      exitImmediately: { events.record("aborted with \($0)") })
    let status = try await onThread {
      lifecycle.run(signals: []) { lifecycle in
        let running = try await Self.serve(lifecycle, events) {
          lifecycle.received(signal: 15)
          lifecycle.received(signal: 15)
          events.record("signalled")
          for _ in 0..<600 where !events.all.contains("aborted with 143") {
            try? await loop.sleep(for: .milliseconds(100))
            lifecycle.received(signal: 15)
          }
        }
        lifecycle.requestDrain()
        return running
      }
    }
    #expect(status == 0)
    #expect(events.all == ["drain", "signalled", "aborted with 143", "close"])
  }

  @Test("unfinished work is canceled at the drain timeout")
  func drainTimeout() async throws {
    let events = EventLog()
    let status = try await run(Self.options(drainTimeout: .milliseconds(50)), events) { lifecycle in
      let loop = lifecycle.loop
      let running = try await Self.serve(lifecycle, events) {
        do { try await loop.sleep(for: .seconds(1000)) } catch { events.record("cancelled") }
      }
      lifecycle.requestDrain()
      return running
    }
    #expect(status == 0 && events.all.prefix(2) == ["ready", "drain"] && events.all.last == "close")
    #expect(events.all.contains("cancelled"))
  }

  @Test("a member that would be exposed without credentials exits with status 2 before its role starts")
  func exposed() async throws {
    let events = EventLog()
    var options = Self.options()
    options.http = Authority(host: "0.0.0.0", port: 0)
    let status = try await run(options, events) { lifecycle in
      events.record("started")
      return try await Self.serve(lifecycle, events)
    }
    #expect(status == 2 && events.all.isEmpty)
  }

  @Test("a failed startup exits with the error's status and prints no ready line")
  func failedStart() async throws {
    let events = EventLog()
    #expect(try await run(Self.options(), events) { _ in throw StartError("taken") } == 1)
    #expect(try await run(Self.options(), events) { _ in throw UsageError("flag --x: why") } == 2)
    #expect(events.all.isEmpty)
  }
}

/// A second cluster member that observes the role under test.
private struct Witness: Sendable {
  private let loop: EventLoop
  private let membership: Membership

  init(_ options: MembershipOptions) async throws {
    let loop = try EventLoop.start(name: "witness")
    self.loop = loop
    membership = try await loop.spawn {
      try await Membership.start(
        options, role: .node, http: SocketAddress(ip: "127.0.0.1", port: 55568)!, gossip: .loopback(port: 0), on: loop,
        log: .silent)
    }.value
  }

  var gossip: Authority { Authority(host: membership.boundAddress.ip, port: membership.boundAddress.port) }

  /// Waits until the named member satisfies `condition`. Returns false after 30 seconds.
  func sees(_ name: String, _ condition: @escaping @Sendable (ClusterMember) -> Bool) async -> Bool {
    await loop.spawn { [loop, membership] in
      let deadline = loop.now + .seconds(30)
      while membership.member(named: name).map(condition) != true {
        guard loop.now < deadline else { return false }
        try? await loop.sleep(for: .milliseconds(20))
      }
      return true
    }.value
  }

  func end() async {
    await loop.spawn { [membership] in membership.close() }.value
    loop.stop()
  }
}
