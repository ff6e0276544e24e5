import Clockwork

/// Checks placement constraints: a task may run only on a node that supports its type and, if the task requires a site
/// tag, has that tag.
struct ConstraintChecker {
  private(set) var failures: [Finding] = []

  mutating func begins(_ index: Int, of batch: VirtualBatch, on node: VirtualWorker, at now: Instant) {
    let task = batch.tasks[index]
    guard !node.types.contains(task.type) || task.site != nil && task.site != node.site, failures.count < 3 else {
      return
    }
    failures.append(
      Finding(
        checker: "wishes",
        text: "task \(index) of batch \(batch.number) wants \(task.type) at \(task.site ?? "any site"), and begins on "
          + "\(node.name), which has \(node.types) at \(node.site ?? "none"), at \(now.text)"))
  }
}
