import Clockwork
import Fetch
import Messages

/// A task type that a batch uses, along with the nodes that satisfy its constraint (they support the type and have the
/// required tags).
struct TypeState: Sendable {
  let constraint: NodeConstraint
  /// The hash of the type's name, by which `NodeState` looks up worker processes.
  let name: TaskKey
  /// Whether the type is a flow (a sequence of HTTP requests). A flow needs a connection to start, but only
  /// intermittently after that.
  let isFlow: Bool
  let isHTTP: Bool
  /// The names of the stores (download destinations) that the type's tasks save to.
  let stores: [String]
  /// The nodes that satisfy the constraint, prepared for rendezvous hashing, which picks a preferred node for a host.
  fileprivate(set) var ranking = NodeRanking()
  /// Whether all of the type's nodes declare that its tasks are safe to run more than once.
  fileprivate(set) var isRepeatable = false
  /// The number of batches that use the type.
  fileprivate var batches = 0

  fileprivate init(_ constraint: NodeConstraint) {
    self.constraint = constraint
    name = TaskKey(constraint.type.utf8)
    isFlow = FetchKind(type: constraint.type) == .flow
    isHTTP = FetchKind(type: constraint.type) == .http
    stores = constraint.tags.compactMap(\.storeName)
  }

  /// The nodes that satisfy the constraint, in the order in which they were added.
  var nodes: [NodeID] { ranking.nodes }
}

/// The scheduler's table of nodes and of the task types in use. It tracks which nodes can run which types.
struct NodeTable: Sendable {
  private var states = SlotTable<NodeID, NodeState>(vacant: .vacant)
  private var byName: [String: NodeID] = [:]
  /// All nodes, in the order in which they were added.
  private(set) var ids: [NodeID] = []
  private var types = SlotTable<TypeID, TypeState>(vacant: TypeState(NodeConstraint(type: "")))
  private var byConstraint: [NodeConstraint: TypeID] = [:]
  /// The types that each node can run, indexed by `NodeID.slot`.
  private var typesOfNode: [[TypeID]] = []
  /// The last incarnation number that was assigned. An incarnation identifies one run of a node's process, so that
  /// crashes can be distinguished. A node gets a new number when it joins or is found to have restarted.
  private var lastIncarnation: UInt64

  /// Incarnation numbers start at a random value, so that new ones do not collide with those in the journal.
  init(seed: UInt64) {
    var generator = SplitMix64(seed: ~seed)
    lastIncarnation = generator.next() >> 1
  }

  var typeIDs: [TypeID] { types.ids }

  func id(of name: String) -> NodeID? { byName[name] }

  func id(at slot: Int) -> NodeID? { states.id(at: slot) }

  func contains(_ id: NodeID) -> Bool { states.contains(id) }

  subscript(id: NodeID) -> NodeState {
    @inline(__always) _read { yield states[id] }
    @inline(__always) _modify { yield &states[id] }
  }

  subscript(id: TypeID) -> TypeState {
    @inline(__always) _read { yield types[id] }
  }

  func node(_ node: NodeID, runs type: TypeID) -> Bool { typesOfNode[Int(node.slot)].contains(type) }

  /// Whether a node that can run the type is accepting new shards.
  func hasOpenNode(for type: TypeID) -> Bool { types[type].nodes.contains { states[$0].report.availability == .open } }

  /// Whether any node has the type, with or without the required tags.
  func hasNodeIgnoringTags(for type: TypeID) -> Bool {
    ids.contains { states[$0].report.taskTypes.contains(types[type].constraint.type) }
  }

  // MARK: Nodes

  mutating func add(_ report: NodeReport) -> NodeID {
    lastIncarnation += 1
    let node = states.insert(NodeState(report, incarnation: lastIncarnation))
    if Int(node.slot) == typesOfNode.count { typesOfNode.append([]) }
    byName[report.name] = node
    ids.append(node)
    match(node)
    return node
  }

  /// Applies a node's status report.
  ///
  /// - Returns: whether anything changed that affects which tasks the node may get. Most reports change only the load.
  mutating func update(_ node: NodeID, _ report: NodeReport, at now: Instant) -> Bool {
    let old = states[node].report
    states[node].update(report, at: now)
    let typesChanged = old.taskTypes != report.taskTypes || old.tags != report.tags
    if typesChanged || old.repeatableTypes != report.repeatableTypes { match(node) }
    return typesChanged || old.availability != report.availability
      || old.connectionsPerHost != report.connectionsPerHost
  }

  /// Stops sending tasks of this type to the node until the node's next report.
  mutating func withdraw(_ type: TypeID, from node: NodeID) {
    states[node].withdraw(types[type].constraint.type)
    match(node)
  }

  mutating func remove(_ node: NodeID) {
    for type in exchange(&typesOfNode[Int(node.slot)], with: []) {
      types[type].ranking.remove(node)
      updateRepeatable(type)
    }
    byName[states[node].name] = nil
    ids.removeAll { $0 == node }
    states.remove(node)
  }

  /// Records how a shard ended, which may reveal that the node has restarted.
  mutating func record(_ end: ShardEnd, of node: NodeID, sentAt: Instant, at now: Instant) {
    states[node].crashes.record(end, sentAt: sentAt, at: now, lastIncarnation: &lastIncarnation)
  }

  // MARK: Types

  func id(of constraint: NodeConstraint) -> TypeID? { byConstraint[constraint] }

  /// Increments the type's reference count for a batch that uses it, and adds the type if it is new.
  mutating func retain(_ constraint: NodeConstraint) -> TypeID {
    let type = byConstraint[constraint] ?? addType(constraint)
    types[type].batches += 1
    return type
  }

  /// Decrements the type's reference count, and removes the type if no batch uses it anymore.
  ///
  /// - Returns: the type's constraint if the type was removed.
  mutating func release(_ type: TypeID) -> NodeConstraint? {
    types[type].batches -= 1
    guard types[type].batches == 0 else { return nil }
    let constraint = types[type].constraint
    for node in types[type].nodes { typesOfNode[Int(node.slot)].removeAll { $0 == type } }
    byConstraint[constraint] = nil
    types.remove(type)
    return constraint
  }

  private mutating func addType(_ constraint: NodeConstraint) -> TypeID {
    let type = types.insert(TypeState(constraint))
    byConstraint[constraint] = type
    for node in ids where constraint.isMet(by: states[node].report) {
      link(node, type)
      states[node].resumeAfterIdle(onWorker: types[type].name)
    }
    updateRepeatable(type)
    return type
  }

  /// Recomputes which types the node can run.
  private mutating func match(_ node: NodeID) {
    for type in types.ids {
      let isMet = types[type].constraint.isMet(by: states[node].report)
      if isMet, !self.node(node, runs: type) { link(node, type) }
      if !isMet, self.node(node, runs: type) {
        types[type].ranking.remove(node)
        typesOfNode[Int(node.slot)].removeAll { $0 == type }
      }
      updateRepeatable(type)
    }
  }

  private mutating func link(_ node: NodeID, _ type: TypeID) {
    types[type].ranking.append(node, seed: states[node].seed)
    typesOfNode[Int(node.slot)].append(type)
  }

  private mutating func updateRepeatable(_ type: TypeID) {
    let name = types[type].constraint.type
    let nodes = types[type].nodes
    let isRepeatable = !nodes.isEmpty && nodes.allSatisfy { states[$0].report.repeatableTypes.contains(name) }
    types[type].isRepeatable = isRepeatable
  }
}
