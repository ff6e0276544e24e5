/// A FIFO queue of calls (task attempts) that wait for a worker process. Each call gets a stable index, so that a
/// cancelled call can be removed and freed immediately, even if the queue is stalled.
struct WorkerQueue {
  private var calls: [Int: WorkerCall] = [:]
  private var first = 0
  private var end = 0

  var isEmpty: Bool { calls.isEmpty }
  var count: Int { calls.count }

  /// - Returns: the call's index, for `remove(at:)`.
  mutating func append(_ call: WorkerCall) -> Int {
    calls[end] = call
    end += 1
    return end - 1
  }

  /// Inserts the call at the front of the queue, and returns its index.
  mutating func prepend(_ call: WorkerCall) -> Int {
    first -= 1
    calls[first] = call
    return first
  }

  mutating func remove(at index: Int) { calls[index] = nil }

  mutating func peek() -> WorkerCall? {
    while first < end, calls[first] == nil { first += 1 }
    return calls[first]
  }

  mutating func popFirst() -> WorkerCall? {
    while first < end {
      first += 1
      if let call = calls.removeValue(forKey: first - 1) { return call }
    }
    return nil
  }
}
