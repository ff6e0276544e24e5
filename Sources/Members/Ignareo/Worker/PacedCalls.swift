internal import Gate
internal import Messages

/// Rate-limited calls (task attempts for a worker process) that have left the worker's queue to wait until the gate,
/// the node's rate limiter, lets them start.
///
/// Calls are grouped into lanes by rate-limit key (a host or a custom string) and limit. Only one call per lane, the
/// leader, asks the gate for permission with its ticket, and only when a process is free. If more calls were granted a
/// start, they would pile up waiting for busy processes.
struct PacedCalls {
  private struct Lane: Hashable {
    let key: TaskKey
    let limit: TaskLimit

    init(_ ticket: GateTicket) {
      key = ticket.key
      limit = ticket.terms.limit
    }
  }

  private var leaders: [Lane: WorkerCall] = [:]
  private var followers: [Lane: WorkerQueue] = [:]

  var isEmpty: Bool { leaders.isEmpty }
  var arbitrary: WorkerCall? { leaders.first?.value }

  /// Returns whether `call` leads its lane and may ask the gate. If not, the call is queued as a follower, and `remove`
  /// returns it when it becomes the leader.
  mutating func leads(_ call: WorkerCall, _ ticket: GateTicket) -> Bool {
    let lane = Lane(ticket)
    if leaders[lane] == nil { leaders[lane] = call }
    if leaders[lane] === call { return true }
    call.park(at: followers[lane, default: WorkerQueue()].append(call))
    return false
  }

  /// Removes a call from its lane.
  ///
  /// - Returns: the lane's new leader, if `call` was the leader. The caller must put the new leader at the front of the
  ///   worker's queue.
  mutating func remove(_ call: WorkerCall) -> WorkerCall? {
    guard let lane = call.ticket.map(Lane.init) else { return nil }
    guard leaders[lane] === call else {
      if case .parked(_, let index?) = call.state { followers[lane]?.remove(at: index) }
      return nil
    }
    leaders[lane] = followers[lane]?.popFirst()
    if leaders[lane] == nil { followers[lane] = nil }
    return leaders[lane]
  }
}
