import Batch
import Clockwork

/// Each item that a pool was promised to have is used by one task at most, and none is lost.
struct PoolChecker {
  private struct Item: Hashable {
    let pool: Int
    let number: UInt32
  }

  private(set) var failures: [Finding] = []
  /// By task, the items of pools that do not lend.
  private var items: [BatchTask: [Item]] = [:]
  private var users: [Item: BatchTask] = [:]

  /// A task is durable, and so is what it took.
  mutating func made(_ task: BatchTask, of uses: [ItemUse], from pools: [VirtualPool]) {
    items[task] = zip(uses, pools).filter { $1.use == .once && $0 != .none }
      .map { Item(pool: $1.number, number: $0.item) }
  }

  /// The world outside has seen the task, and its items with it.
  mutating func acted(_ task: BatchTask, at now: Instant) {
    for item in items[task] ?? [] {
      let first = users[item] ?? task
      users[item] = first
      guard first != task else { continue }
      complain(
        "item \(item.number) of pool \(item.pool) was used by task \(first.index) of batch \(first.batch), and by task "
          + "\(task.index) of batch \(task.batch) at \(now.text)")
    }
  }

  /// A coordinator shows a pool that has got all its items.
  mutating func check(_ pool: VirtualPool, _ state: Pool?, at now: Instant) {
    guard let state else { return complain("pool \(pool.number) is gone at \(now.text)") }
    if state.count != pool.total { complain("pool \(pool.number) got \(pool.total) items and has \(state.count)") }
    if state.leased != 0 { complain("\(state.leased) items of pool \(pool.number) are held by nobody's task") }
    let sum = state.free + state.leased + state.used + state.failed
    if pool.use == .once, sum != state.count {
      complain("pool \(pool.number) has \(state.count) items, and \(sum) are free, used or given up")
    }
  }

  private mutating func complain(_ text: String) {
    if failures.count < 10 { failures.append(Finding(checker: "pools", text: text)) }
  }
}
