import Fetch
import JSON
package import Messages

/// Rejects what belongs to a whole batch: a crawl, a `once` key and uploaded code. A queue's tasks would share these by
/// chance, and a rotation would lose them.
package enum QueueTaskRules {
  /// A `OnceScope` cannot separate crawls, because their robots.txt rules, their quotas and the nodes' caches of
  /// visited pages belong to the batch too.
  static let crawlRefusal = TaskSpecError(
    at: JSONPointer(tokens: ["args", "crawl"]),
    "a queue does not run crawls, which would skip each other's pages; submit each as a batch, or use a schedule")

  package static func check(_ task: TaskSpec) throws(TaskSpecError) {
    try check(type: task.type, hasOnce: task.once != nil, isCrawl: task.isCrawl)
  }

  package static func check(defaults: TaskFields) throws(TaskSpecError) {
    let outline = FetchOutline(type: defaults.task ?? "http", args: defaults.args)
    try check(type: defaults.task, hasOnce: defaults.once != nil, isCrawl: outline?.isCrawl == true)
  }

  private static func check(type: String?, hasOnce: Bool, isCrawl: Bool) throws(TaskSpecError) {
    if isCrawl { throw crawlRefusal }
    if hasOnce {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["once"]),
        "a queue does not support once; send an Idempotency-Key, or use an open batch")
    }
    guard type == ShippedCode.taskType else { return }
    throw TaskSpecError(
      at: JSONPointer(tokens: ["task"]),
      "a queue does not store shipped code; install the worker on the nodes, or use an open batch")
  }
}
