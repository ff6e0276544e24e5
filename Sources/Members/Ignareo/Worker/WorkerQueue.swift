/// A FIFO queue of calls (task attempts) that wait for a worker process. Each call gets a stable index, so that a
/// cancelled call can be removed and freed immediately, even if the queue is stalled.
struct WorkerQueue {
  private var calls: [Int: WorkerCall] = [:]
  private var startIndex = 0
  private var endIndex = 0

  var isEmpty: Bool { calls.isEmpty }
  var count: Int { calls.count }

  /// - Returns: the call's index, for `remove(at:)`.
  mutating func append(_ call: WorkerCall) -> Int {
    calls[endIndex] = call
    endIndex += 1
    return endIndex - 1
  }

  /// Inserts the call at the front of the queue, and returns its index.
  mutating func prepend(_ call: WorkerCall) -> Int {
    startIndex -= 1
    calls[startIndex] = call
    return startIndex
  }

  mutating func remove(at index: Int) { calls[index] = nil }

  mutating func peek() -> WorkerCall? {
    while startIndex < endIndex, calls[startIndex] == nil { startIndex += 1 }
    return calls[startIndex]
  }

  mutating func popFirst() -> WorkerCall? {
    while startIndex < endIndex {
      startIndex += 1
      if let call = calls.removeValue(forKey: startIndex - 1) { return call }
    }
    return nil
  }
}
