import Clockwork
import JSON
import Messages

/// Rebuilds a batch's `Frontier` from its task log, and finds the additions in its result log that are not tasks yet.
struct GrowthRecovery: Sendable {
  private(set) var frontier = Frontier()
  /// The changes since the last `accepted` record. They apply only if another one follows.
  private var staged = Frontier.Update()
  private var hasAcceptance = false
  /// The `Outbox`'s two queues. A standby may read a result before the tasks that were made of it.
  private var queues = [FIFO<PendingAdditions>(), FIFO<PendingAdditions>()]

  /// The task log's counts, if they name results that the result log has lost. New results get the same `seq`s, and
  /// would look expanded after another crash. So a `growth` record in the result log revokes these counts before them.
  private(set) var outdated: BatchGrowth?

  var pending: [PendingAdditions] { Array(queues.joined()) }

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

  mutating func take(_ code: ShippedCode) { staged.code.append(code) }

  mutating func accept() {
    hasAcceptance = true
    frontier.commit(exchange(&staged, with: Frontier.Update()))
    for queue in queues.indices {
      while let first = queues[queue].first,
        frontier.growth.hasExpanded(first.seq, isBreadthFirst: first.isBreadthFirst)
      {
        _ = queues[queue].popFirst()
      }
    }
  }

  /// - Parameter seq: that of the last result before the record.
  /// - Returns: false for a record that no coordinator wrote.
  mutating func take(revocation json: ArraySlice<UInt8>, after seq: Int) -> Bool {
    guard let revoked = (try? JSONValue.parse(json)).flatMap(BatchGrowth.init) else { return false }
    // Any later counts in the task log are about the new results.
    if revoked == frontier.growth { rewind(to: seq) }
    return true
  }

  mutating func endResults(through seq: Int) {
    guard frontier.growth.rewound(to: seq) != frontier.growth else { return }
    outdated = frontier.growth
    rewind(to: seq)
  }

  private mutating func rewind(to seq: Int) {
    var update = Frontier.Update()
    update.growth = frontier.growth.rewound(to: seq)
    frontier.commit(update)
  }

  mutating func take(_ result: JournalRecord.ResultRecord) {
    guard !result.additions.isEmpty else { return }
    let (seq, isBreadthFirst) = (Int(result.seq), TaskAdditions.isBreadthFirst(result.additions))
    guard !frontier.growth.hasExpanded(seq, isBreadthFirst: isBreadthFirst) else { return }
    queues[isBreadthFirst ? 1 : 0].append(
      PendingAdditions(
        seq: seq, parent: Int(result.index), byteCount: result.additions.count + result.line.count,
        isBreadthFirst: isBreadthFirst))
  }
}
