internal import Gate
internal import Messages

/// Calls with a rate limit that have left a worker's queue to wait for their start.
///
/// Only one call per key and limit asks the gate, and only when a process is free. Starts granted to more calls would
/// pile up behind busy processes.
struct PacedCalls {
  private struct Lane: Hashable {
    let key: TaskKey
    let limit: TaskLimit

    init(_ ticket: GateTicket) { (key, limit) = (ticket.key, ticket.terms.limit) }
  }

  private var leaders: [Lane: WorkerCall] = [:]
  private var followers: [Lane: WorkerQueue] = [:]

  var isEmpty: Bool { leaders.isEmpty }
  var arbitrary: WorkerCall? { leaders.first?.value }

  /// Whether it is this call's turn to ask the gate. If not, `remove` returns it when it is.
  mutating func leads(_ call: WorkerCall, _ ticket: GateTicket) -> Bool {
    let lane = Lane(ticket)
    if leaders[lane] == nil { leaders[lane] = call }
    if leaders[lane] === call { return true }
    call.park(at: followers[lane, default: WorkerQueue()].append(call))
    return false
  }

  /// - Returns: the call that takes over the turn, and belongs at the front of the worker's queue.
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
