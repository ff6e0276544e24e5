import Batch
import Clockwork
import JSON

extension SilentNode {
  /// Writes the `silent_node` member of a batch or a task.
  func write(at now: Instant, into document: inout JSONWriter) {
    document.object("silent_node") {
      $0.member("node", name)
      $0.member("tasks", tasks)
      $0.member("unknown_in_s", max(0, Int((until - now).inSeconds.rounded(.up))))
      $0.member("extension", awaitsExtension)
    }
  }
}
