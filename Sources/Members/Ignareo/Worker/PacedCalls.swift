internal import Gate
internal import Messages

/// Holds calls (task attempts for a worker process) that have left the worker's queue to wait for their rate limit.
///
/// A rate-limited call needs both a free process and permission from the gate, which is the node's rate limiter. If
/// calls got permission while all processes were busy, they would pile up and later start in one burst.
///
/// Calls are therefore grouped into lanes by rate-limit key (a host or a custom string) and limit. Only the first call
/// of each lane, the leader, asks the gate, and only when a process is free. The other calls, the followers, wait in
/// order. A call's `GateTicket` is its request for permission.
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
