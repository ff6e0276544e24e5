import Clockwork
import Messages

/// One `POST /leases` of a virtual coordinator.
struct LeasePoll {
  enum Outcome {
    case response(LeaseMessage)
    /// `isRefused`: nothing listens at the node's address.
    case failure(isRefused: Bool)
  }

  /// Of the coordinator that sends it.
  let life: Int
  /// Unique within that life.
  let id: Int
  let node: Int
  let message: LeaseMessage
}
