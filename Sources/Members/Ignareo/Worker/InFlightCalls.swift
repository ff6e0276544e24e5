/// The calls (task attempts) that have been sent to one worker process and have no response yet, keyed by ID.
///
/// Each call is sent as one line on the process's standard input. `lineEnd` is the offset in that stream at which the
/// line ends.
struct InFlightCalls {
  private var calls: [Int: (call: WorkerCall, lineEnd: Int)] = [:]

  var count: Int { calls.count }
  /// Any one of the calls, or nil if there are none.
  var arbitrary: WorkerCall? { calls.first?.value.call }
  /// Whether any call has been cancelled or has timed out.
  var hasStopped: Bool { calls.values.contains(where: \.call.isStopped) }

  subscript(id: Int) -> WorkerCall? { calls[id]?.call }

  mutating func add(_ call: WorkerCall, id: Int, lineEnd: Int) { calls[id] = (call, lineEnd) }

  /// Removes and returns a call. Returns nil for an unknown ID, as in a duplicate response or after a bug in the
  /// worker.
  mutating func take(_ id: Int) -> WorkerCall? { calls.removeValue(forKey: id)?.call }

  /// Removes all calls after the process has exited, and splits them by whether the process had read their whole line.
  /// An unread call cannot have had any effect.
  ///
  /// - Returns: both groups, each in the order in which the calls were sent.
  mutating func takeAll(readBytes: Int) -> (read: [WorkerCall], unread: [WorkerCall]) {
    let all = calls.sorted { $0.key < $1.key }.map(\.value)
    calls = [:]
    return (all.filter { $0.lineEnd <= readBytes }.map(\.call), all.filter { $0.lineEnd > readBytes }.map(\.call))
  }
}
