import Batch
import Clockwork

/// Checks pools (named lists of items from which batches create tasks): no acknowledged item is lost, and a single-use
/// item is used by at most one task.
struct PoolChecker {
  private struct Item: Hashable {
    let pool: Int
    let number: UInt32
  }

  private(set) var failures: [Finding] = []
  /// The single-use items of each task. Items that a pool lends out repeatedly are not tracked.
  private var items: [BatchTask: [Item]] = [:]
  /// The first task that used each item.
  private var users: [Item: BatchTask] = [:]

  /// Records the items of a task that has become durable.
  mutating func taskCreated(_ task: BatchTask, of uses: [ItemUse], from pools: [VirtualPool]) {
    // `ItemUse.none` is a placeholder for an item whose journal record was lost.
    items[task] = zip(uses, pools).filter { $1.use == .once && $0 != .none }
      .map { Item(pool: $1.number, number: $0.item) }
  }

  /// Records that a task has had side effects, which uses up its items.
  mutating func acted(_ task: BatchTask, at now: Instant) {
    for item in items[task] ?? [] {
      let first = users[item] ?? task
      users[item] = first
      guard first != task else { continue }
      reportViolation(
        "item \(item.number) of pool \(item.pool) was used by task \(first.index) of batch \(first.batch), and by task "
          + "\(task.index) of batch \(task.batch) at \(now.text)")
    }
  }

  /// Checks the coordinator's final state of a pool that has received all its items.
  mutating func check(_ pool: VirtualPool, _ state: Pool?, at now: Instant) {
    guard let state else { return reportViolation("pool \(pool.number) is gone at \(now.text)") }
    if state.count != pool.total {
      reportViolation("pool \(pool.number) got \(pool.total) items and has \(state.count)")
    }
    // `leased` counts the items that tasks are using. All tasks have ended, so it must be 0.
    if state.leased != 0 { reportViolation("\(state.leased) items of pool \(pool.number) are held by nobody's task") }
    let sum = state.free + state.leased + state.used + state.failed
    if pool.use == .once, sum != state.count {
      reportViolation("pool \(pool.number) has \(state.count) items, and \(sum) are free, used or given up")
    }
  }

  private mutating func reportViolation(_ text: String) {
    if failures.count < 10 { failures.append(Finding(checker: "pools", text: text)) }
  }
}
