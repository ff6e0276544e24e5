import Clockwork
import Messages

/// One simulated `POST /leases` request. A coordinator uses this long poll to grant and recall leases (a node's right
/// to use a rate or concurrency limit), and the node responds with its reports about them.
struct LeasePoll {
  enum Outcome {
    case response(LeaseMessage)
    /// The request failed. `isRefused` is true if the connection was refused.
    case failure(isRefused: Bool)
  }

  /// Identifies the coordinator process that sends the poll. Each start of a coordinator gets a new number.
  let life: Int
  /// Unique among the polls of that process.
  let id: Int
  let node: Int
  let message: LeaseMessage
}
