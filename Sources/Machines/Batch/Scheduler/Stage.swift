import Messages

/// The progress of a task on its node. The scheduler learns it from the node's start reports, which list the tasks that
/// have not started.
enum Stage: Equatable, Sendable {
  case started
  /// The node has not acknowledged the shard yet.
  case sent
  /// The node has accepted the task, but has not started it for this reason.
  case held(HoldReason)

  private static let all: [Stage] = [.started, .sent] + HoldReason.allCases.map(Stage.held)

  init(code: UInt32) { self = code == 0 ? .started : Self.all[Int(code)] }

  /// A three-bit encoding of the stage.
  var code: UInt32 {
    switch self {
    case .started: 0
    case .sent: 1
    case .held(let reason): 2 + UInt32(reason.ordinal)
    }
  }

  var holdReason: HoldReason? { if case .held(let reason) = self { reason } else { nil } }
}

extension HoldReason {
  /// Whether the task waits at its node's gate (the rate and concurrency limiter), where it uses no connection and no
  /// worker process.
  var isAtGate: Bool { self == .limit || self == .backoff || self == .hostDown }

  /// The offset in `allCases`.
  fileprivate var ordinal: Int {
    switch self {
    case .capacity: 0
    case .limit: 1
    case .backoff: 2
    case .dns: 3
    case .connection: 4
    case .hostDown: 5
    }
  }
}

/// A task count for each `HoldReason`.
struct ReasonCounts: Equatable, Sendable {
  private var counts = SIMD8<UInt32>.zero

  var total: Int { Int(counts.wrappedSum()) }

  subscript(reason: HoldReason) -> Int {
    get { Int(counts[reason.ordinal]) }
    set { counts[reason.ordinal] = UInt32(newValue) }
  }
}

/// A change in which tasks enter a node, change their stage on it, or leave it. A nil stage means "not on the node".
struct Transition {
  /// The number of tasks that change.
  var tasks = 1
  let from: Stage?
  let to: Stage?
  /// The duration of the attempt that ended, if one did.
  var milliseconds: Double?
  /// Whether that attempt has failed.
  var isFailure = false

  /// Whether this transition first shows that the tasks have started. A completed attempt implies a start.
  var isStart: Bool { from != nil && from != .started && (to == .started || milliseconds != nil) }
}

/// Counts of the tasks that are on nodes, by stage.
struct Occupancy: Equatable, Sendable {
  /// The elements are `outstanding`, `unstarted`, `held` and `gated`. Each count includes the ones after it.
  private var counts = SIMD4<Int32>.zero

  var outstanding: Int { Int(counts[0]) }
  /// Tasks that are unacknowledged or held.
  var unstarted: Int { Int(counts[1]) }
  var held: Int { Int(counts[2]) }
  /// Tasks that are held at a node's gate.
  var gated: Int { Int(counts[3]) }

  mutating func apply(_ transition: Transition) {
    counts &+= (Self.unit(transition.to) &- Self.unit(transition.from)) &* Int32(transition.tasks)
    // Clamp, because a task that was sent before its node reported its worker processes leaves without having been
    // counted.
    counts.clamp(lowerBound: .zero, upperBound: SIMD4(repeating: max(0, counts[0])))
  }

  /// How much one task in this stage contributes to each element of `counts`.
  private static func unit(_ stage: Stage?) -> SIMD4<Int32> {
    switch stage {
    case nil: .zero
    case .started: SIMD4(1, 0, 0, 0)
    case .sent: SIMD4(1, 1, 0, 0)
    case .held(let reason): SIMD4(1, 1, 1, reason.isAtGate ? 1 : 0)
    }
  }
}
