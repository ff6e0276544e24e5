import Clockwork
import JSON
import Messages

/// The `silent_lease` member in the JSON of a batch or a task. It describes an unresponsive node that still holds a
/// lease which other nodes need. A lease is the exclusive right to start requests for a rate-limited key, such as a
/// host. The lease cannot be revoked before it expires, because the node may still be sending requests.
struct SilentLease {
  let key: TaskKey
  let node: String
  /// The time since the node last responded.
  let silence: Duration
  /// The time until the lease expires.
  let timeRemaining: Duration

  /// - Parameter name: the host or custom key, if it is known.
  func write(name: String?, into document: inout JSONWriter) {
    document.object("silent_lease") {
      $0.member("node", node)
      $0.member("key", ifPresent: name)
      $0.member("silent_s", Int(silence.inSeconds))
      $0.member("expires_in_s", max(0, Int(timeRemaining.inSeconds.rounded(.up))))
    }
  }
}
