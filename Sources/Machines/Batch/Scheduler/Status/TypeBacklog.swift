/// The unfinished tasks of one task type, over all batches.
package struct TypeBacklog: Sendable {
  /// Tasks that need only a free slot or connection on a node, so adding nodes would start them.
  package fileprivate(set) var runnable = 0
  /// Tasks that wait for a rate limit, a backoff, a delay or a paused batch.
  package fileprivate(set) var blocked = 0
  /// Tasks that have been sent to a node.
  package fileprivate(set) var dispatched = 0

  fileprivate var total: Int { runnable + blocked + dispatched }

  fileprivate mutating func add(_ other: TypeBacklog) {
    runnable += other.runnable
    blocked += other.blocked
    dispatched += other.dispatched
  }
}

extension Scheduler {
  /// Returns the backlog of each task type, including types that nodes support but no task uses. Clients can submit any
  /// type name, so the list is limited to `limit` types. Types that a node supports come first, then the types with the
  /// most tasks. The remaining types are summed in an extra `(other)` entry.
  package func backlog(maxTypes limit: Int) -> [(type: String, tasks: TypeBacklog)] {
    var supportedTypes: Set<String> = []
    for node in ledger.nodes.ids { supportedTypes.formUnion(ledger.nodes[node].report.taskTypes) }
    var byType = Dictionary(uniqueKeysWithValues: supportedTypes.map { ($0, TypeBacklog()) })
    for batch in ledger.batches.ids {
      for use in ledger.batches[batch].types {
        let runnable = ledger.batches[batch].isPaused ? 0 : use.runnable
        byType[ledger.nodes[use.type].constraint.type, default: TypeBacklog()].add(
          TypeBacklog(runnable: runnable, blocked: use.waiting - runnable, dispatched: use.dispatched))
      }
    }
    func rank(_ type: String, _ tasks: TypeBacklog) -> (Int, Int, String) {
      (supportedTypes.contains(type) ? 0 : 1, -tasks.total, type)
    }
    let ranked = byType.sorted { rank($0.key, $0.value) < rank($1.key, $1.value) }
    let listed = ranked.prefix(limit).map { (type: $0.key, tasks: $0.value) }
    guard ranked.count > limit else { return listed }
    return listed + [("(other)", ranked[limit...].reduce(into: TypeBacklog()) { $0.add($1.value) })]
  }
}
