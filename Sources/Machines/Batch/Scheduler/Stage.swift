import Messages

/// How far a task has come on its node, according to the node's start reports.
enum Stage: Equatable, Sendable {
  case started
  /// The node has not acknowledged the shard yet.
  case sent
  case held(HoldReason)

  private static let all: [Stage] = [.started, .sent] + HoldReason.allCases.map(Stage.held)

  init(code: UInt32) { self = code == 0 ? .started : Self.all[Int(code)] }

  /// Three bits.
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
  /// Whether the task waits at its node's gate, where it needs no connection and no worker process.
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

/// A number of tasks for each reason to wait.
struct ReasonCounts: Equatable, Sendable {
  private var counts = SIMD8<UInt32>.zero

  var total: Int { Int(counts.wrappedSum()) }

  subscript(reason: HoldReason) -> Int {
    get { Int(counts[reason.ordinal]) }
    set { counts[reason.ordinal] = UInt32(newValue) }
  }
}

/// Tasks that enter a node, change their stage there, or leave it. A nil stage means "not on the node".
struct Transition {
  var tasks = 1
  let from: Stage?
  let to: Stage?
  /// The duration of the attempt that ended, if one did.
  var milliseconds: Double?
  /// Whether that attempt has failed.
  var isFailure = false

  /// Whether the tasks are now known to have started.
  var isStart: Bool { from != nil && from != .started && (to == .started || milliseconds != nil) }
}

/// Tasks that nodes have, by stage.
struct Occupancy: Equatable, Sendable {
  private var counts = SIMD4<Int32>.zero

  var outstanding: Int { Int(counts[0]) }
  /// Unacknowledged or held.
  var unstarted: Int { Int(counts[1]) }
  var held: Int { Int(counts[2]) }
  /// Held at a gate.
  var gated: Int { Int(counts[3]) }

  mutating func apply(_ transition: Transition) {
    counts &+= (Self.unit(transition.to) &- Self.unit(transition.from)) &* Int32(transition.tasks)
    // A task that was sent before its node reported its workers leaves without having been counted.
    counts.clamp(lowerBound: .zero, upperBound: SIMD4(repeating: max(0, counts[0])))
  }

  private static func unit(_ stage: Stage?) -> SIMD4<Int32> {
    switch stage {
    case nil: .zero
    case .started: SIMD4(1, 0, 0, 0)
    case .sent: SIMD4(1, 1, 0, 0)
    case .held(let reason): SIMD4(1, 1, 1, reason.isAtGate ? 1 : 0)
    }
  }
}
