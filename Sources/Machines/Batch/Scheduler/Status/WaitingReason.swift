package import Clockwork
import Messages

/// Why a task is waiting, as reported in the API's `waiting_for` field.
package enum WaitingReason: Sendable, Equatable {
  /// The task waits for, respectively: free capacity on a node, a node that supports its type, a rate or concurrency
  /// limit, a healthy node, its batch to be resumed, a DNS lookup, a free connection, or its host to come back up.
  case capacity, taskType, limit, nodeSuspect, paused, dns, connection, hostDown
  /// No node has the tags that the task requires.
  case tags
  /// The task waits before a retry, or for a `Retry-After`. `until` is nil if the coordinator does not know when the
  /// wait ends.
  case backoff(until: Instant?)
  /// The task's first attempt is delayed.
  case delay(until: Instant)

  package var name: String {
    switch self {
    case .capacity: "capacity"
    case .taskType: "task_type"
    case .limit: "limit"
    case .nodeSuspect: "node_suspect"
    case .backoff: "backoff"
    case .delay: "delay"
    case .tags: "where"
    case .paused: "paused"
    case .dns: "dns"
    case .connection: "connection"
    case .hostDown: "host_down"
    }
  }

  package var until: Instant? {
    switch self {
    case .backoff(let until): until
    case .delay(let until): until
    case .capacity, .taskType, .limit, .nodeSuspect, .tags, .paused, .dns, .connection, .hostDown: nil
    }
  }

  init(_ reason: HoldReason, pauseEnd: @autoclosure () -> Instant?) {
    self =
      switch reason {
      case .capacity: .capacity
      case .limit: .limit
      case .backoff: .backoff(until: pauseEnd())
      case .dns: .dns
      case .connection: .connection
      case .hostDown: .hostDown
      }
  }

  /// Returns nil if some node that accepts tasks can run the type.
  init?(ofType type: TypeID, _ nodes: borrowing NodeTable) {
    if nodes[type].nodes.isEmpty {
      self = nodes.hasNodeIgnoringTags(for: type) ? .tags : .taskType
    } else if !nodes.hasOpenNode(for: type) {
      self = .nodeSuspect
    } else {
      return nil
    }
  }

  /// Returns nil if the task is not waiting.
  init?(of task: TaskSlot, in batch: BatchID, _ ledger: Ledger) {
    let lane = ledger.batches[batch].lanes[task.lane.offset]
    let isCancelled = ledger.batches[batch].isCancelled
    // When the `Retry-After` pause of the task's rate-limit key ends, if the key is paused.
    let pauseEnd = lane.target.key.flatMap(ledger.keys.id(of:)).map { ledger.keys[$0].pausedUntil }
      .flatMap { $0 > ledger.now ? $0 : nil }
    switch task.state {
    case .queued where ledger.batches[batch].isPaused && !isCancelled,
      .backoff where ledger.batches[batch].isPaused && !isCancelled:
      self = .paused
    // A due time at the maximum has saturated, so the real time is unknown.
    case .backoff where !task.waits(until: .max):
      let due = ledger.batches[batch].instant(task.waitsUntil)
      self = task.attempts == 0 && !task.hasFailed ? .delay(until: due) : .backoff(until: due)
    case .backoff: self = .backoff(until: nil)
    case .queued where !isCancelled:
      if let reason = WaitingReason(ofType: ledger.batches[batch].type(of: task.lane), ledger.nodes) {
        self = reason
      } else if case .parked(let reason) = lane.state {
        self.init(reason, pauseEnd: pauseEnd)
      } else {
        self = .capacity
      }
    case .running:
      guard let reason = task.stage.holdReason else { return nil }
      self.init(reason, pauseEnd: pauseEnd)
    default: return nil
    }
  }
}
