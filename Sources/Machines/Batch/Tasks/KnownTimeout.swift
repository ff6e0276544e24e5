import Clockwork
import Fetch
package import JSON
import Messages

/// Finds the timeout of a task's attempts without its node.
package enum KnownTimeout {
  /// Nil if the task sets none and its default is not that of a plain HTTP request. Only its node knows the default of
  /// a worker or a Swift type.
  package static func of(_ task: JSONValue) -> Duration? {
    if let seconds = task["timeout_s"]?.double { return Duration(secondsClamped: seconds) }
    let transfersFile = ["save", "body_file", "files"].contains { task["args"]?[$0] != nil }
    return FetchKind(task: task) == .http && !transfersFile ? TaskLimits.defaultTimeout : nil
  }
}
