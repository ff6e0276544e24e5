package import Flags
internal import Gossip
internal import HTTP
internal import Loop
internal import Messages
package import Role

/// The startup configuration of a node.
package struct NodeConfiguration: Sendable {
  package var cluster: ClusterOptions
  /// The number of event loops. Each loop has its own thread.
  package var loops: Int
  /// The maximum number of concurrent tasks across all loops. The same number of tasks can be queued in addition.
  package var capacity: Int
  /// The node's labels, which a task's `where` can select.
  package var tags: [String: String]
  /// The maximum number of concurrent requests to one host and port, across all loops. Further requests are queued.
  package var connectionsPerHost = Limits.connectionsPerHost
  /// The task types that are implemented by local worker processes.
  package var workers: [WorkerSpecification]
  /// Nil if the node does not run Python code that clients send.
  package var python: PythonSettings?
  /// The directories and buckets that tasks may save downloads to or upload files from.
  package var stores = Stores()
  /// The log of started and finished tasks. Set only for a node that is embedded in another command.
  package var attemptLog: AttemptLog?

  /// Creates a configuration with the documented defaults.
  package init(cluster: ClusterOptions = ClusterOptions(role: .node)) {
    self.cluster = cluster
    loops = Self.cores
    capacity = Self.defaultCapacity(loops: loops, memory: cluster.memory)
    tags = [:]
    workers = []
  }

  /// - Parameter types: the task types that the node has regardless of flags. No worker may use one of their names.
  /// - Throws: a usage error that names the flag.
  package init(flags: ScannedFlags, types: TaskTypes = .builtIn) throws(UsageError) {
    self.init(cluster: try ClusterFlags.options(from: flags, role: .node))
    if let loops = try flags.integer("loops", in: 1...Limits.maxLoops) {
      self.loops = loops
      capacity = Self.defaultCapacity(loops: loops, memory: cluster.memory)
    }
    capacity = try flags.integer("capacity", in: 1...Limits.maxCapacity) ?? capacity
    connectionsPerHost =
      try flags.integer("connections-per-host", in: 1...Limits.maxConnectionsPerHost) ?? connectionsPerHost
    tags = Dictionary(try flags.pairs("tag").map { ($0.key, $0.value) }) { _, last in last }
    workers = try WorkerFlags.specifications(from: flags, existing: types)
    if flags.has("python") { python = try pythonSettings(flags, types) }
    stores = try Stores(try flags.pairs("store"), readable: Stores.readable(flags))
    try meta(http: cluster.http).checkFits()
  }

  private static func defaultCapacity(loops: Int, memory: Int) -> Int {
    min(Limits.capacityPerLoop * loops, Limits.capacity(within: memory))
  }

  private func pythonSettings(_ flags: ScannedFlags, _ types: TaskTypes) throws(UsageError) -> PythonSettings {
    guard cluster.credentials.caBundle != nil, cluster.credentials.certificate != nil, cluster.credentials.key != nil
    else {
      throw flags.error(
        "python", "anyone who reaches this node could run code here; add --secure DIR (manual: guides/hosts.md)")
    }
    guard types[ShippedCode.taskType] == nil, !workers.contains(where: { $0.name == ShippedCode.taskType }) else {
      throw flags.error("python", "another task type is named '\(ShippedCode.taskType)'; rename it")
    }
    return try PythonSettings(flags)
  }

  /// All flags of a node: the common cluster flags and the node-specific flags.
  package static var declarations: [Flag] {
    ClusterFlags.declarations(for: .node) + [
      Flag("loops", .value("N"), "event loop threads (default: CPU cores, \(cores) here)"),
      Flag(
        "capacity", .value("N"), "concurrent tasks (default \(Limits.capacityPerLoop) per loop, if they fit --memory)"
      ),
      Flag(
        "connections-per-host", .value("N"),
        "concurrent requests per host and port (default \(Limits.connectionsPerHost)); the rest queue"),
      Flag("tag", .repeated("K=V"), "a label for this node, which a task's `where` can select"),
      Stores.flag, Stores.readFlag,
    ] + WorkerFlags.declarations + PythonSettings.declarations
  }

  /// The flags that apply to a node that is embedded in another command.
  package static var tuningDeclarations: [Flag] {
    let names = ["loops", "capacity", "connections-per-host", "tag", "memory", "allow-target", "deny-target"]
    return declarations.filter { names.contains($0.name) || $0.name.hasPrefix("worker") }
  }

  /// Creates the configuration of an embedded node. Only `tuningDeclarations` are read, so no environment variable can
  /// make the node join a cluster.
  package init(tuning flags: ScannedFlags) throws(UsageError) {
    // One core is left to the embedded coordinator and the command itself.
    // The default for `--loops` comes first, so that a value from the user overrides it.
    let arguments =
      ["--loops=\(min(max(1, Self.cores - 1), 4))"]
      + Self.tuningDeclarations.flatMap { flag in flags.values(flag.name).map { "--\(flag.name)=\($0)" } }
    try self.init(flags: try FlagScanner(Self.declarations).scan(arguments) { _ in nil })
  }

  package static func parse(
    _ arguments: [String], types: TaskTypes = .builtIn
  ) throws(UsageError) -> NodeConfiguration {
    let flags = try FlagScanner(declarations).scan(arguments)
    if let operand = flags.operands.first { throw UsageError("'\(operand)': a node accepts only flags") }
    return try NodeConfiguration(flags: flags, types: types)
  }

  /// Returns the metadata that gossip advertises for this node. `http` is the address at which other members reach the
  /// node's API.
  func meta(http: Authority) -> MemberMeta { MemberMeta(role: .node, http: http, tags: tags) }

  static var cores: Int { min(MachineCores.count, Limits.maxLoops) }
}
