import Messages

/// The properties that the tasks of a `Lane` share, apart from their target. They are stored separately because a batch
/// has few kinds, but may have one lane per task.
struct LaneKind: Hashable, Sendable {
  /// The offset of the task type in the batch's `types`.
  let type: UInt32
  var priority: Int8
  let limit: TaskLimit?

  /// Returns how many of a lane's queued tasks the limit would allow to start within a second, given enough nodes.
  func runnable(of queued: Int) -> Int {
    guard let limit else { return queued }
    return min(queued, limit.concurrency ?? .max, limit.ratePerSecond.map { Int($0.rounded(.up)) } ?? .max)
  }
}

/// A FIFO queue of one batch's tasks that the scheduler treats alike, because they have the same kind, port and target.
/// The target is the host that they request and the key (a host or custom name) by which they are rate-limited.
///
/// The queue is a linked list of task indexes, with the links stored in each task's `TaskSlot`.
struct Lane: Sendable {
  struct Identity: Equatable, Sendable {
    let target: TaskTarget
    let port: UInt16
    /// The offset in the batch's `kinds`.
    let kind: UInt32

    /// The key and host are already hashes, so the other fields need only enough mixing to give different values.
    var hash: UInt64 {
      (target.key?.hash ?? 0) &* 3 &+ (target.host?.hash ?? 0) &* 2
        ^ (UInt64(kind) << 16 | UInt64(port)) &* 0x9e37_79b9_7f4a_7c15 >> 16
    }
  }

  enum State: Equatable, Sendable {
    /// The lane is not scheduled, because it has no queued tasks.
    case idle
    /// The lane waits to be routed (assigned to a queue), which usually happens before the scheduler finishes its
    /// current input.
    case pending
    /// The lane is in a run queue, and waits until a node can accept more tasks.
    case ready
    /// No available node can run the lane's tasks.
    case unroutable
    /// The lane is blocked for this reason, and is in the wait queue of its key or host.
    case parked(HoldReason)
  }

  let target: TaskTarget
  let kind: UInt32
  /// The index of the first task. A task that ends while it is queued stays linked until it reaches the head.
  var head = TaskSlot.none
  /// The index of the last task.
  var tail = TaskSlot.none
  /// The number of tasks that are still queued.
  var count: UInt32 = 0
  let port: UInt16
  var state = State.idle
  /// Whether the lane had a limit when it last began to wait for a connection. This is stored because changing a
  /// batch's limits does not update its lanes.
  var wasLimited = false

  init(_ identity: Identity) {
    target = identity.target
    kind = identity.kind
    port = identity.port
  }

  var identity: Identity { Identity(target: target, port: port, kind: kind) }
  var host: HostAddress? { target.host.map { HostAddress(key: $0, port: port) } }

  /// Whether an additional node could start the lane's tasks. Each node has its own connections to a host, but all
  /// nodes share a limit.
  var isRunnable: Bool {
    switch state {
    case .pending, .ready, .unroutable, .parked(.capacity): true
    case .parked(.connection): !wasLimited
    case .idle, .parked: false
    }
  }
}

/// Everything that decides where and when the tasks of a lane may be sent.
struct LaneProfile: Sendable {
  let type: TypeID
  let target: TaskTarget
  let port: UInt16
  /// The limit, including any change by the client; nil for no limit.
  let limit: TaskLimit?
}

/// Counts of a batch's queued tasks, by the state of their lanes.
struct LaneTally: Equatable, Sendable {
  private(set) var ready = 0
  private(set) var parked = ReasonCounts()

  mutating func add(_ tasks: Int, in state: Lane.State) {
    switch state {
    case .idle, .unroutable: break
    case .pending, .ready: ready += tasks
    case .parked(let reason): parked[reason] += tasks
    }
  }
}
