import Clockwork
import JSON
import Messages

/// Recovers the state of a batch whose results add child tasks, as in a crawl. It rebuilds the batch's `Frontier`
/// (deduplication keys and counts) from the task log. It also finds the results in the result log that are not expanded
/// yet, meaning that their children are not in the task log. Results are identified by `seq`, their sequence number in
/// the batch.
struct GrowthRecovery: Sendable {
  private(set) var frontier = Frontier()
  /// The changes since the last `accepted` record, which is the task log's commit marker. They apply only if another
  /// such record follows.
  private var staged = Frontier.Update()
  /// Whether an `accepted` record has been read, so that the initial submission is complete.
  private var hasAcceptance = false
  /// The results that are not expanded yet. Queue 1 holds those whose children wait for the current crawl level to
  /// finish (breadth-first), and queue 0 holds the others. A standby coordinator may read a result before it reads the
  /// result's children, so `accept` removes entries again.
  private var queues = [FIFO<PendingAdditions>(), FIFO<PendingAdditions>()]

  /// The progress that the task log has recorded, if it is ahead of the result log; otherwise nil.
  ///
  /// For example, the task log says that results up to `seq` 100 are expanded, but the result log has lost those after
  /// 90. New results will reuse 91 to 100, and would wrongly look expanded after another crash. To prevent that, the
  /// coordinator revokes the recorded progress by copying it to the result log, as a `growth` record, before any new
  /// result.
  private(set) var outdated: BatchGrowth?

  var pending: [PendingAdditions] { Array(queues.joined()) }

  mutating func apply(_ task: JournalRecord.TaskRecord) {
    if let key = task.once { apply(keys: CollectionOfOne(key)) }
    frontier.scopes.append(task.scope, at: Int(task.index))
  }

  mutating func apply(keys: some Sequence<OnceKey>) {
    guard !hasAcceptance else { return staged.restore(keys) }
    // The keys of the initial submission are not staged. There may be millions, and the batch is discarded anyway if no
    // `accepted` record follows.
    for key in keys { _ = frontier.acceptSubmitted(key) }
  }

  /// - Returns: false if the record is malformed.
  mutating func apply(growth json: ArraySlice<UInt8>) -> Bool {
    staged.growth = (try? JSONValue.parse(json)).flatMap(BatchGrowth.init)
    return staged.growth != nil
  }

  mutating func apply(context json: ArraySlice<UInt8>) -> Bool {
    staged.context = (try? JSONValue.parse(json, depthLimit: Expansion.depthLimit))?.detached
    return staged.context != nil
  }

  mutating func apply(_ code: ShippedCode) { staged.code.append(code) }

  /// Handles an `accepted` record, which commits the staged changes.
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

  /// Handles a `growth` record in the result log; see `outdated`.
  ///
  /// - Parameter seq: the `seq` of the last result before the record.
  /// - Returns: false if the record is malformed.
  mutating func apply(revocation json: ArraySlice<UInt8>, after seq: Int) -> Bool {
    guard let revoked = (try? JSONValue.parse(json)).flatMap(BatchGrowth.init) else { return false }
    // If the counts differ, the task log's counts were written after the revocation, and refer to the new results.
    if revoked == frontier.growth { rewind(to: seq) }
    return true
  }

  /// Called at the end of the result log, with the `seq` of its last result.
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

  /// Queues the result if it has children that are not in the task log yet.
  mutating func apply(_ result: JournalRecord.ResultRecord) {
    guard !result.additions.isEmpty else { return }
    let seq = Int(result.seq)
    let isBreadthFirst = TaskAdditions.isBreadthFirst(result.additions)
    guard !frontier.growth.hasExpanded(seq, isBreadthFirst: isBreadthFirst) else { return }
    queues[isBreadthFirst ? 1 : 0].append(
      PendingAdditions(
        seq: seq, parent: Int(result.index), byteCount: result.additions.count + result.line.count,
        isBreadthFirst: isBreadthFirst))
  }
}
