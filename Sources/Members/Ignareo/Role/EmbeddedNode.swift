internal import HTTP
package import Loop
package import Messages
internal import Net
internal import Role

/// A node that runs inside the process of another command, and that only that process can reach. It does not join a
/// cluster's gossip.
package final class EmbeddedNode: Sendable {
  /// The name is the same in every run, so that a resumed job asks this node about the tasks of the previous run's
  /// node.
  package static let name = "local"

  private let service: NodeService

  /// Must be called on `loop`, which becomes the node's first event loop.
  package init(_ configuration: NodeConfiguration, port: UInt16, on loop: EventLoop, log: Log) throws {
    var types = TaskTypes.builtIn
    try types.addTypes(of: configuration)
    service = NodeService(
      loops: try NodeRole.loops(configuration.loops, first: loop), capacity: configuration.capacity, types: types,
      connectionsPerHost: configuration.connectionsPerHost, memory: configuration.cluster.memory,
      targets: TargetGuard(configuration.cluster.targets), stores: configuration.stores,
      attemptLog: configuration.attemptLog, checkedSite: configuration.checkedSite, log: log)
    _ = try service.listen(.inProcess(port: port))
    // The endpoints for cluster membership respond with 404, because this node is not in a cluster.
    let notFound = { (exchange: HTTPExchange) in exchange.respond(.notFound(exchange.request.path)) }
    service.serve(
      NodeAPI.ProcessHooks(
        status: { [unowned self] in status }, metrics: { _ in }, nodes: notFound,
        node: { exchange, _ in notFound(exchange) },
        nodeDrain: { exchange, _ in notFound(exchange) }, keys: notFound, unreadyReason: { nil }, drain: {}))
  }

  package var loop: EventLoop { service.loop }

  /// The response body of `GET /status`. Must be read on the node's loop.
  package var status: [UInt8] { service.status(name: Self.name, version: Release.version) }

  /// Stops accepting tasks, and stops the flows that can start again. Must be called on the node's loop.
  package func stopRestartableFlows() async {
    service.pool.drain {}
    await service.pool.evict(.restartableFlows)
  }

  /// Returns once all tasks have ended. Those that can start again are stopped after `timeout`, and the others run
  /// until their own timeouts. Must be called on the node's loop, after `stopRestartableFlows`.
  ///
  /// - Parameter onWait: called with the tasks that remain, at the start and then every few seconds if they change.
  package func finishTasks(within timeout: Duration, onWait: @escaping @Sendable (DrainWait) -> Void) async {
    service.taskDrain.onWait = onWait
    try? await service.taskDrain.awaitTasks(NodeDrain.Policy(timeout: timeout, eviction: .restartable))
  }

  /// Cancels the remaining tasks and stops the worker processes.
  package func close() async { await service.close() }
}
