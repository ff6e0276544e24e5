import Clockwork
import JSON
import Messages

/// Rebuilds a batch's `Frontier` from its task log, and finds the additions in its result log that are not tasks yet.
struct GrowthRecovery: Sendable {
  private(set) var frontier = Frontier()
  /// What the records since the last acceptance change, if another acceptance follows.
  private var staged = Frontier.Update()
  private var hasAcceptance = false
  /// Ascending by `seq`. A standby may read a result before the tasks that were made of it.
  private var unexpanded = Fifo<PendingAdditions>()

  var pending: [PendingAdditions] { Array(unexpanded.prefix(unexpanded.count)) }

  mutating func take(keys: some Sequence<OnceKey>) {
    guard !hasAcceptance else { return staged.restore(keys) }
    // A submission may have millions, and without its acceptance there is no batch.
    for key in keys { _ = frontier.takeSubmitted(key) }
  }

  /// - Returns: false for a record that no coordinator wrote.
  mutating func take(growth json: ArraySlice<UInt8>) -> Bool {
    staged.growth = (try? JSONValue.parse(json)).flatMap(BatchGrowth.init)
    return staged.growth != nil
  }

  mutating func take(context json: ArraySlice<UInt8>) -> Bool {
    staged.context = (try? JSONValue.parse(json, depthLimit: Expansion.depthLimit))?.detached
    return staged.context != nil
  }

  mutating func accept() {
    hasAcceptance = true
    frontier.commit(exchange(&staged, with: Frontier.Update()))
    while let first = unexpanded.first, first.seq <= frontier.growth.through { _ = unexpanded.popFirst() }
  }

  mutating func take(_ result: JournalRecord.ResultRecord) {
    guard !result.additions.isEmpty, result.seq > frontier.growth.through else { return }
    unexpanded.append(PendingAdditions(seq: Int(result.seq), parent: Int(result.index), json: result.additions))
  }
}
