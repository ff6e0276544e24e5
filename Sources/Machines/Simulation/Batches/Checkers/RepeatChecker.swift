import Batch
import Clockwork

/// What is not repeatable does not start a second time once it may have acted. The nodes know what happened, whatever
/// the coordinator holds for true.
struct RepeatChecker {
  private struct Attempts {
    var underWay = 0
    var acted = 0
    var hasBegun = false
  }

  private(set) var failures: [Finding] = []
  private var tasks: [BatchTask: Attempts] = [:]
  private var forbidsAll = false

  mutating func watch(_ scenario: BatchScenario) { forbidsAll = scenario.forbidsRepeats }

  mutating func begins(_ index: Int, of batch: Int, isRepeatable: Bool, on node: String, at now: Instant) {
    let attempts = tasks[BatchTask(batch: batch, index: index)] ?? Attempts()
    if !isRepeatable && attempts.underWay + attempts.acted > 0 || forbidsAll && attempts.hasBegun {
      let before = attempts.acted > 0 ? "has acted" : "is under way"
      failures.append(
        Finding(
          checker: "repeats",
          text: "task \(index) of batch \(batch) must not repeat, \(before), and begins again on \(node) at \(now.text)"
        ))
    }
    tasks[BatchTask(batch: batch, index: index), default: Attempts()].underWay += 1
    tasks[BatchTask(batch: batch, index: index)]?.hasBegun = true
  }

  mutating func ends(_ index: Int, of batch: Int, hasActed: Bool) {
    tasks[BatchTask(batch: batch, index: index), default: Attempts()].underWay -= 1
    if hasActed { tasks[BatchTask(batch: batch, index: index), default: Attempts()].acted += 1 }
  }
}
