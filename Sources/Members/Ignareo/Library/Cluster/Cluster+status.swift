internal import IgnareoClient
internal import JSON

extension Cluster {
  /// The state of a batch at one moment. `total` is the sum of the other counts.
  public struct BatchStatus: Sendable {
    /// The whole response of `GET /batches/{id}`.
    public let json: AnyJSON
    private let counts: BatchCounts

    init?(_ json: JSONValue) {
      guard let counts = BatchCounts(json) else { return nil }
      self.json = AnyJSON(json)
      self.counts = counts
    }

    /// `running`, `done` or `cancelled`. A paused batch is `running`.
    public var state: String { counts.state }
    /// Whether every task has a result.
    public var hasEnded: Bool { counts.hasEnded }
    /// What the queued tasks wait for, such as `task_type`, `limit` or `paused`.
    public var waitingFor: String? { json["waiting_for"]?.string }
    /// The number of tasks, including those that tasks have added.
    public var total: Int { counts.total }
    /// The number of tasks that have succeeded.
    public var ok: Int { counts.ok }
    /// The number of tasks that have failed.
    public var error: Int { counts.error }
    /// The number of tasks that were cancelled.
    public var cancelled: Int { counts.cancelled }
    /// The number of tasks that may have taken effect, and were not repeated.
    public var unknown: Int { counts.unknown }
    /// The number of tasks that nodes are running.
    public var running: Int { counts.running }
    /// The number of tasks that are waiting for an attempt.
    public var queued: Int { counts.queued }
  }

  /// A node as the coordinator sees it. A node that has not responded yet has no task types and no capacity.
  public struct NodeStatus: Sendable {
    /// The node's unique name.
    public let name: String
    /// `alive`, `suspect`, `dead` or `left`.
    public let state: String
    /// The node's whole entry in the response of `GET /nodes`.
    public let json: AnyJSON

    init?(_ json: JSONValue) {
      guard let name = json["name"]?.string, let state = json["state"]?.string else { return nil }
      self.name = name
      self.state = state
      self.json = AnyJSON(json)
    }

    /// The tags by which tasks can select the node.
    public var tags: [String: String] { (try? json["tags"]?.decode()) ?? [:] }
    /// The names of the task types that the node can run.
    public var taskTypes: [String] { json["task_types"]?.elements?.compactMap(\.string) ?? [] }
    /// The number of tasks that the node can run at once.
    public var capacity: Int { json["capacity"]?.int ?? 0 }
    /// The number of tasks that the node is running.
    public var running: Int { json["running"]?.int ?? 0 }
    /// What is wrong with the node, and how to fix it.
    public var problem: String? { json["problem"]?.string }
  }
}
