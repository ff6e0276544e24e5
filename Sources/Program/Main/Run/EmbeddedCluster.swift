import Clockwork
import Coordinator
import Flags
import Ignareo
import Loop
import Messages
import Role

/// A coordinator and a node that run in this process, each on its own event loop, connected as in a real cluster.
///
/// Guarded by: the command's loop, except for `heartbeat`, which only the node's loop accesses.
final class EmbeddedCluster: @unchecked Sendable {
  /// The port numbers only identify the two endpoints of an in-process connection.
  static let coordinatorPort: UInt16 = 1
  private static let nodePort: UInt16 = 2

  private let coordinator: EmbeddedCoordinator
  private let node: EmbeddedNode
  private let tags: [String: String]
  private var heartbeat: LoopTimer?

  var address: SocketAddress { coordinator.address }

  /// - Parameters:
  ///   - journal: a directory; nil keeps the journal in memory.
  ///   - logLevel: the node's log level.
  init(
    _ configuration: NodeConfiguration, journal: String?,
    access: EmbeddedCoordinator.Access = .inProcess(port: EmbeddedCluster.coordinatorPort),
    logLevel: Log.Level = .warning
  ) async throws {
    ProcessSetup.raiseOpenFileLimit()
    ProcessSetup.retainFreedPages()
    ProcessSetup.growHeapsInLargeSteps()
    let nodeLoop = try EventLoop.start(name: "node")
    let loop = try EventLoop.start(name: "coordinator")
    // The coordinator logs only errors, because the command reports the same warnings itself.
    let coordinator = loop.spawn {
      try EmbeddedCoordinator(
        directory: journal, access: access, memory: configuration.cluster.memory, on: loop,
        log: Log(level: .error, format: .text))
    }
    let node = nodeLoop.spawn {
      try EmbeddedNode(configuration, port: Self.nodePort, on: nodeLoop, log: Log(level: logLevel, format: .text))
    }
    self.coordinator = try await coordinator.value
    self.node = try await node.value
    tags = configuration.tags
  }

  /// Starts reporting the node's status to the coordinator. No task is dispatched before this call, so a resumed batch
  /// can get its secrets and limits first.
  func connect(reportingEvery interval: Duration = .seconds(1)) {
    node.loop.execute { [self] in reportLoad(every: interval) }
  }

  private func reportLoad(every interval: Duration) {
    let status = node.status
    coordinator.loop.execute { [self] in
      coordinator.update(node: EmbeddedNode.name, port: Self.nodePort, status: status, tags: tags)
    }
    heartbeat = node.loop.schedule(after: interval) { [self] in reportLoad(every: interval) }
  }

  /// Makes the node take no more tasks, and stop the flows that a later run can start again. The caller pauses the
  /// batch first.
  func stopRestartableFlows() async { await node.loop.spawn { [node] in await node.stopRestartableFlows() }.value }

  /// See `EmbeddedNode.finishTasks`.
  func finishTasks(within timeout: Duration, onWait: @escaping @Sendable (DrainWait) -> Void) async {
    await node.loop.spawn { [node] in await node.finishTasks(within: timeout, onWait: onWait) }.value
  }

  /// Waits until no task is in flight, or until the timeout expires. The caller pauses the batch first.
  func waitUntilIdle(within timeout: Duration) async {
    await coordinator.loop.spawn { [coordinator] in
      let deadline = MonotonicClock.now + timeout
      while coordinator.hasTasksInFlight, MonotonicClock.now < deadline {
        try? await coordinator.loop.sleep(for: .milliseconds(10))
      }
    }.value
  }

  /// The coordinator closes first, so that it records nothing about the tasks that the node then cancels.
  func close() async {
    await node.loop.spawn { [self] in heartbeat?.cancel() }.value
    await coordinator.loop.spawn { [coordinator] in await coordinator.close() }.value
    await node.loop.spawn { [node] in await node.close() }.value
  }
}
