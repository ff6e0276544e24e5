internal import Loop
internal import Role

/// A cluster node that runs in this process and executes your task types.
///
/// Call `Node.main(_:arguments:started:)` to turn your program into a node. Its `started` closure receives the `Node`,
/// which you can then use from any thread.
///
/// ```swift
/// let length = TaskDefinition<String, Int>("length", repeatable: true, summary: "measures a page")
///
/// var tasks = TaskTypes.builtIn
/// tasks.register(length) { url, context in
///   try await context.session().get(url).checked().body.count
/// }
/// try await Node.main(tasks) { node in
///   node.log("listening on \(node.httpAddress)")
/// }
/// ```
public final class Node: Sendable {
  /// The name of this node in the cluster.
  public let name: String
  /// The address and port on which the node's HTTP API listens, such as `127.0.0.1:55568`.
  public let httpAddress: String
  private let lifecycle: RoleLifecycle

  init(name: String, httpAddress: String, lifecycle: RoleLifecycle) {
    self.name = name
    self.httpAddress = httpAddress
    self.lifecycle = lifecycle
  }

  /// Writes a message at the `info` level to the node's log, on standard error. You can call this from any thread.
  public func log(_ message: String) { lifecycle.log.info("program_says", ["message": message]) }

  /// Starts a graceful shutdown, as SIGTERM does, and returns immediately.
  ///
  /// The node stops accepting tasks, finishes the running ones and leaves the cluster. Then
  /// `Node.main(_:arguments:started:)` returns. You can call this method from any thread, and more than once.
  public func drain() { lifecycle.requestDrain() }

  /// Runs a node, and returns after the node has shut down gracefully.
  ///
  /// SIGTERM, SIGINT, `POST /drain` or `drain()` starts the shutdown. So does cancelling the calling task, even while
  /// the node is starting, and this method then returns normally.
  ///
  /// If the node cannot start, this method does not throw. It prints the reason to standard error and exits the
  /// process, with status 2 for a usage error and 1 otherwise. If the arguments contain `--help` or `-h`, it prints the
  /// flags to standard output and exits the process.
  ///
  /// - Parameters:
  ///   - tasks: The task types that the node can run. Defaults to the built-in types.
  ///   - arguments: The node's flags, which are the same as those of `ignareo node`. Defaults to the process's
  ///     command-line arguments.
  ///   - started: Called once, when the node is ready. The closure runs on an event loop, so it must not block.
  public static func main(
    _ tasks: TaskTypes = .builtIn, arguments: [String] = Array(CommandLine.arguments.dropFirst()),
    started: @escaping @Sendable (Node) -> Void = { _ in }
  ) async throws {
    if arguments.contains(where: { $0 == "--help" || $0 == "-h" }) {
      let program = CommandLine.arguments.first?.split(separator: "/").last.map(String.init) ?? "node"
      RoleThread.exitProcess(printing: NodeRole.help(program: program, tasks))
    }
    let drainRequest = DrainRequest()
    let status = await withTaskCancellationHandler {
      await RoleThread.run { NodeRole.run(arguments: arguments, tasks, drainRequest: drainRequest, started: started) }
    } onCancel: {
      drainRequest.make()
    }
    if status != 0 { RoleThread.exitProcess(status) }
  }
}
