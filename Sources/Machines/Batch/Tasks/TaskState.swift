/// The state of a task. `backoff` is shown to users as `queued`.
package enum TaskState: UInt8, CaseIterable, Sendable {
  case queued, backoff, running
  case ok, error, cancelled, unknown

  package var hasEnded: Bool { rawValue >= TaskState.ok.rawValue }

  /// The name of the state in the public API.
  package var name: String {
    switch self {
    case .queued, .backoff: "queued"
    case .running: "running"
    case .ok: "ok"
    case .error: "error"
    case .cancelled: "cancelled"
    case .unknown: "unknown"
    }
  }
}

/// The number of a batch's tasks in each state. Every task is in exactly one state, so the counts sum to the total.
package struct TaskCounts: Equatable, Sendable {
  package private(set) var queued = 0
  package private(set) var backoff = 0
  package private(set) var running = 0
  package private(set) var ok = 0
  package private(set) var error = 0
  package private(set) var cancelled = 0
  package private(set) var unknown = 0

  package init() {}
  package init(queued: Int) { self.queued = queued }

  package var waiting: Int { queued + backoff }
  package var ended: Int { ok + error + cancelled + unknown }
  package var total: Int { waiting + running + ended }

  subscript(state: TaskState) -> Int {
    switch state {
    case .queued: queued
    case .backoff: backoff
    case .running: running
    case .ok: ok
    case .error: error
    case .cancelled: cancelled
    case .unknown: unknown
    }
  }

  package mutating func count(_ state: TaskState) { add(state) }

  package mutating func add(_ others: TaskCounts) {
    for state in TaskState.allCases { add(state, others[state]) }
  }

  package mutating func subtract(_ others: TaskCounts) {
    for state in TaskState.allCases { add(state, -others[state]) }
  }

  /// Counts the finished tasks in `finished` as still running, because their results are not visible to clients yet.
  package mutating func showAsRunning(_ finished: TaskCounts) {
    subtract(finished)
    running += finished.total
  }

  /// Counts `number` of the running tasks as queued, because their nodes have not started them.
  mutating func showAsQueued(_ number: Int) {
    running -= number
    queued += number
  }

  /// Adds `number` new tasks as queued.
  package mutating func grow(by number: Int) { queued += number }

  mutating func add(_ state: TaskState, _ number: Int = 1) {
    switch state {
    case .queued: queued += number
    case .backoff: backoff += number
    case .running: running += number
    case .ok: ok += number
    case .error: error += number
    case .cancelled: cancelled += number
    case .unknown: unknown += number
    }
  }
}
