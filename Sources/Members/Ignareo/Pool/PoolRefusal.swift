/// The reason why a node currently rejects new tasks. None of the submitted tasks was accepted.
package enum PoolRefusal: Error, Equatable {
  case draining
  /// The node is at capacity. `capacity` is its concurrency limit, `available` is the number of tasks that it can still
  /// accept, and `tasks` is the number of tasks that were submitted.
  case full(capacity: Int, available: Int, tasks: Int)
  /// Queued and running tasks already use `bytes` of memory, which leaves too little for the new tasks.
  case overMemoryBudget(bytes: Int)

  /// How long the client should wait before it retries.
  package var retryAfterSeconds: Int {
    switch self {
    case .draining: 10
    case .full, .overMemoryBudget: 1
    }
  }

  package var text: String {
    switch self {
    case .draining: "this node is draining and accepts no new tasks; send them to another node"
    case .full(let capacity, let available, let tasks):
      "this node runs \(capacity) tasks at once and queues as many more; it can accept \(available), not \(tasks): "
        + "send fewer, retry later, or submit a batch to the coordinator"
    case .overMemoryBudget(let bytes):
      "queued and running tasks already use \(bytes) bytes, which leaves too little memory for these; "
        + "send fewer, or retry later"
    }
  }
}
