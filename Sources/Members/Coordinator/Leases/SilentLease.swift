import Batch
import Clockwork
import JSON
import Messages

/// `silent_lease` in the document of a batch or a task: a node that does not respond, and still has the lease of a key
/// that other nodes need. The lease cannot be taken from it, because it may be sending requests.
struct SilentLease {
  let key: TaskKey
  let node: String
  let silence: Duration
  /// Until the lease expires.
  let left: Duration

  /// - Parameter name: the host or custom key, if it is known.
  func write(name: String?, into document: inout JSONWriter) {
    document.object("silent_lease") {
      $0.member("node", node)
      $0.member("key", ifPresent: name)
      $0.member("silent_s", Int(silence.inSeconds))
      $0.member("expires_in_s", max(0, Int(left.inSeconds.rounded(.up))))
    }
  }
}
