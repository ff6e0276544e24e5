/// The unfinished tasks of one task type, over all batches.
package struct TypeBacklog: Sendable {
  /// They lack only a free slot or connection on a node, so more nodes would start them.
  package fileprivate(set) var runnable = 0
  /// They wait for something else: a limit, a backoff, a delay or a paused batch.
  package fileprivate(set) var blocked = 0
  /// Sent to a node.
  package fileprivate(set) var dispatched = 0

  fileprivate var total: Int { runnable + blocked + dispatched }

  fileprivate mutating func add(_ other: TypeBacklog) {
    runnable += other.runnable
    blocked += other.blocked
    dispatched += other.dispatched
  }
}

extension Scheduler {
  /// By type, including the idle types of all nodes. Clients can name any type, so only `most` are listed: first those
  /// that a node has, then the largest. The rest are summed up as `(other)`.
  package func backlog(ofAtMost most: Int) -> [(type: String, tasks: TypeBacklog)] {
    var served: Set<String> = []
    for node in ledger.nodes.ids { served.formUnion(ledger.nodes[node].report.taskTypes) }
    var byType = Dictionary(uniqueKeysWithValues: served.map { ($0, TypeBacklog()) })
    for batch in ledger.batches.ids {
      for use in ledger.batches[batch].types {
        let runnable = ledger.batches[batch].isPaused ? 0 : use.runnable
        byType[ledger.nodes[use.type].constraint.type, default: TypeBacklog()].add(
          TypeBacklog(runnable: runnable, blocked: use.waiting - runnable, dispatched: use.dispatched))
      }
    }
    func rank(_ type: String, _ tasks: TypeBacklog) -> (Int, Int, String) {
      (served.contains(type) ? 0 : 1, -tasks.total, type)
    }
    let ranked = byType.sorted { rank($0.key, $0.value) < rank($1.key, $1.value) }
    let listed = ranked.prefix(most).map { (type: $0.key, tasks: $0.value) }
    guard ranked.count > most else { return listed }
    return listed + [("(other)", ranked[most...].reduce(into: TypeBacklog()) { $0.add($1.value) })]
  }
}
