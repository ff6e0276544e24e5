internal import Clockwork
internal import Gate
internal import JSON

/// The reply to a `PermitMessage.ask`.
enum PermitReply: Equatable, Sendable {
  /// Under a rate limit, a process that cannot send by `expires` asks again. Otherwise the permits that were granted to
  /// a stalled process would reach the host together.
  case granted(expires: Timestamp?)
  /// The request still waits, and gets another reply.
  case held(HostHold)
  case batch(String?)
  case taskEnded
  case refused(String)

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
