import Messages

/// What the tasks of a lane share apart from their target. A batch has few kinds, but may have a lane for each task.
struct LaneKind: Hashable, Sendable {
  /// The offset of the type in its batch.
  let type: UInt32
  var priority: Int8
  let limit: TaskLimit?

  /// How many of a lane's queued tasks its limit would let start within a second, given enough nodes.
  func runnable(of queued: Int) -> Int {
    guard let limit else { return queued }
    return min(queued, limit.concurrency ?? .max, limit.ratePerSecond.map { Int($0.rounded(.up)) } ?? .max)
  }
}

/// Queued tasks of one batch that the scheduler treats alike, first in first out, linked through their slots.
struct Lane: Sendable {
  struct Identity: Equatable, Sendable {
    let target: TaskTarget
    let port: UInt16
    /// The offset in the batch's `kinds`.
    let kind: UInt32

    /// Keys are hashes already, so the other parts only have to differ.
    var hash: UInt64 {
      (target.key?.hash ?? 0) &* 3 &+ (target.host?.hash ?? 0) &* 2
        ^ (UInt64(kind) << 16 | UInt64(port)) &* 0x9e37_79b9_7f4a_7c15 >> 16
    }
  }

  enum State: Equatable, Sendable {
    case idle
    /// To be routed, usually before the current input ends.
    case pending
    /// In a run queue, waiting for a node's credit.
    case ready
    /// No open node can run its tasks.
    case unroutable
    /// In the wait queue of its key or host.
    case parked(HoldReason)
  }

  let target: TaskTarget
  let kind: UInt32
  /// Tasks that ended while they were queued stay linked until they reach the head.
  var head = TaskSlot.none
  var tail = TaskSlot.none
  var count: UInt32 = 0
  let port: UInt16
  var state = State.idle
  /// Whether it had a limit when it last began to wait for a connection. A change of limits does not visit the lanes.
  var wasLimited = false

  init(_ identity: Identity) { (target, kind, port) = (identity.target, identity.kind, identity.port) }

  var identity: Identity { Identity(target: target, port: port, kind: kind) }
  var host: HostAddress? { target.host.map { HostAddress(key: $0, port: port) } }

  /// Whether another node would start its tasks. Each node has its own connections to a host, but all share a limit.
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
  /// After the submitter's changes; nil for no limit.
  let limit: TaskLimit?
  /// Older nodes reject a task line with an adaptive limit, and cannot enforce one.
  let needsGate: Bool
}

/// A batch's queued tasks, by the state of their lanes.
struct LaneTally: Equatable, Sendable {
  private(set) var ready = 0
  private(set) var unroutable = 0
  private(set) var parked = ReasonCounts()

  mutating func add(_ tasks: Int, in state: Lane.State) {
    switch state {
    case .idle: break
    case .pending, .ready: ready += tasks
    case .unroutable: unroutable += tasks
    case .parked(let reason): parked[reason] += tasks
    }
  }
}
