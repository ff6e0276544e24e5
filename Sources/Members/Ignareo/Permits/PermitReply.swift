internal import Clockwork
internal import Gate
internal import JSON

/// The reply to a `PermitMessage.ask`, with which another process asks the node's rate limiter for permission to send
/// an HTTP request.
enum PermitReply: Equatable, Sendable {
  /// The process may send its request. Under a rate limit, a process that cannot send before `expires` must ask again.
  /// Without an expiry, a stalled process would send all of its permitted requests in one burst.
  case granted(expires: Timestamp?)
  /// The request is still waiting because of the host's `Retry-After` or quota. Another reply follows.
  case held(HostHold)
  /// The ID of the task's batch, in reply to a message that names no host.
  case batch(String?)
  case taskEnded
  case refused(String)

  /// Returns the reply as a line of JSON.
  ///
  /// - Parameter permit: the number that the process chose for its request.
  func line(for permit: Int) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("permit", permit)
      switch self {
      case .granted(let expires): $0.member("expires_ms", ifPresent: expires.map { Int($0.milliseconds) })
      case .held(let hold):
        $0.member("held", hold.cause.rawValue)
        $0.member("remaining_s", Int(hold.remaining.inSeconds.rounded(.up)))
      case .batch(let id): $0.member("batch", ifPresent: id)
      case .taskEnded:
        $0.member("error", "the task has ended")
        $0.member("ended", true)
      case .refused(let reason): $0.member("error", reason)
      }
    }
    writer.endLine()
    return writer.bytes
  }
}
