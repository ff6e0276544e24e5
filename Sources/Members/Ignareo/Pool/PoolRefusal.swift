/// Why a node takes no more tasks just now. Nothing was taken.
package enum PoolRefusal: Error, Equatable {
  case draining
  case full(capacity: Int, room: Int, tasks: Int)
  case heavy(bytes: Int)

  /// When asking again makes sense.
  package var retryAfterSeconds: Int {
    switch self {
    case .draining: 10
    case .full, .heavy: 1
    }
  }

  package var text: String {
    switch self {
    case .draining: "this node is draining and accepts no new tasks; send them to another node"
    case .full(let capacity, let room, let tasks):
      "this node runs \(capacity) tasks at once and queues as many more; it can accept \(room), not \(tasks): "
        + "send fewer, retry later, or submit a batch to the coordinator"
    case .heavy(let bytes):
      "queued and running tasks already use \(bytes) bytes, which leaves too little memory for these; "
        + "send fewer, or retry later"
    }
  }
}
