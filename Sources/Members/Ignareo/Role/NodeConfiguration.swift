package import Flags
internal import Gossip
internal import HTTP
internal import Loop
internal import Messages
package import Role

extension AnyFlag {
  fileprivate static let loops = Flag(
    "loops", .integer(in: 1...Limits.maxLoops),
    "event loop threads (default: CPU cores, \(NodeConfiguration.cores) here)", group: .resources, env: .read)
  fileprivate static let capacity = Flag(
    "capacity", .integer(in: 1...Limits.maxCapacity),
    "concurrent tasks (default \(Limits.capacityPerLoop) per loop, if they fit --memory)", group: .resources, env: .read
  )
  fileprivate static let connectionsPerHost = Flag(
    "connections-per-host", .integer(in: 1...Limits.maxConnectionsPerHost),
    "concurrent requests per host and port (default \(Limits.connectionsPerHost)); the rest queue", group: .resources,
    env: .read)
  fileprivate static let tag = Flag(
    "tag", .pairs, "a label for this node, which a task's `where` can select", group: .resources, env: .read)
}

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
  /// The directory or preview whose links are checked. Set only for a node that is embedded in that command.
  package var checkedSite: CheckedSite?

  /// Creates a configuration with the documented defaults.
  package init(cluster: ClusterOptions = ClusterOptions()) {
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
    try tune(flags, loops: loops, types)
    if flags.has("python") { python = try pythonSettings(flags, types) }
    stores = try Stores(flags[Stores.flag, .pairs], readable: Stores.readable(flags, Stores.readFlag))
  }

  /// Creates the configuration of an embedded node. Only `tuningDeclarations` are read, so no environment variable can
  /// make the node join a cluster.
  package init(tuning flags: ScannedFlags) throws(UsageError) {
    self.init()
    try ClusterFlags.readResources(flags, into: &cluster)
    // One core is left to the embedded coordinator and the command itself.
    try tune(flags, loops: min(max(1, Self.cores - 1), 4), .builtIn)
  }

  private mutating func tune(_ flags: ScannedFlags, loops defaultLoops: Int, _ types: TaskTypes) throws(UsageError) {
    loops = try flags[.loops] ?? defaultLoops
    capacity = try flags[.capacity] ?? Self.defaultCapacity(loops: loops, memory: cluster.memory)
    connectionsPerHost = try flags[.connectionsPerHost] ?? connectionsPerHost
    tags = Dictionary(try flags[.tag].map { ($0.key, $0.value) }) { _, last in last }
    workers = try WorkerFlags.specifications(from: flags, existing: types)
    try meta(http: cluster.http ?? MemberPort.http.defaultAddress(for: .node)).checkFits()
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
  package static var declarations: [AnyFlag] {
    let own: [AnyFlag] = [.loops, .capacity, .connectionsPerHost, .tag, Stores.flag, Stores.readFlag]
    return ClusterFlags.declarations(for: .node) + own + WorkerFlags.declarations + [PythonSettings.flag]
      + PythonSettings.tuningDeclarations
  }

  /// The flags that apply to a node that is embedded in another command.
  package static var tuningDeclarations: [AnyFlag] {
    [.allowTarget, .denyTarget, .memory, .loops, .capacity, .connectionsPerHost, .tag] + WorkerFlags.declarations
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
