import Batch
import Clockwork

/// Checks at-most-once execution: a non-repeatable task must not start again while an attempt is running, or after an
/// attempt may have had side effects. The checker uses what really happened on the nodes, not the coordinator's view.
struct RepeatChecker {
  private struct Attempts {
    var running = 0
    /// The number of attempts that had side effects.
    var acted = 0
    var hasBegun = false
  }

  private(set) var failures: [Finding] = []
  private var tasks: [BatchTask: Attempts] = [:]
  /// Whether the scenario forbids a second start even for repeatable tasks.
  private var forbidsAll = false

  mutating func watch(_ scenario: BatchScenario) { forbidsAll = scenario.forbidsRepeats }

  mutating func begins(_ index: Int, of batch: Int, isRepeatable: Bool, on node: String, at now: Instant) {
    let attempts = tasks[BatchTask(batch: batch, index: index)] ?? Attempts()
    // A non-repeatable task may start again only if no attempt is running and none has had side effects.
    if !isRepeatable && attempts.running + attempts.acted > 0 || forbidsAll && attempts.hasBegun {
      let before = attempts.acted > 0 ? "has acted" : "is under way"
      failures.append(
        Finding(
          checker: "repeats",
          text: "task \(index) of batch \(batch) must not repeat, \(before), and begins again on \(node) at \(now.text)"
        ))
    }
    tasks[BatchTask(batch: batch, index: index), default: Attempts()].running += 1
    tasks[BatchTask(batch: batch, index: index)]?.hasBegun = true
  }

  mutating func ends(_ index: Int, of batch: Int, hasActed: Bool) {
    tasks[BatchTask(batch: batch, index: index), default: Attempts()].running -= 1
    if hasActed { tasks[BatchTask(batch: batch, index: index), default: Attempts()].acted += 1 }
  }
}
