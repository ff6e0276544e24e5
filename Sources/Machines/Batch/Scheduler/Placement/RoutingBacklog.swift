import Clockwork

/// Lanes (queues of similar tasks) that still have to be routed to their preferred node, called their home. A large
/// batch is routed in slices, so that a million hosts do not block the event loop.
///
/// In a large cluster, one slice gives each node only a few tasks. To avoid tiny shards, dispatch to the homes is
/// deferred until the slices add up to one shard per node, the last slice is done, or `routingLinger` has passed.
struct RoutingBacklog: Sendable {
  private var lanes = FIFO<LaneRef>()
  /// The homes whose dispatch is deferred, and the number of tasks that have been queued for them.
  private var homes = NodeSet()
  private var taskCount = 0
  private var deferredSince: Instant?

  mutating func append(_ more: ArraySlice<LaneRef>, _ ledger: inout Ledger) {
    if lanes.isEmpty { ledger.timers.add(ledger.now + SchedulerLimits.routingGap, .routing) }
    for ref in more { lanes.append(ref) }
  }

  /// Removes the next slice. Follow it with `endSlice`.
  mutating func nextSlice(_ ledger: inout Ledger) -> [LaneRef] {
    let size = SchedulerLimits.routingSlice(nodes: ledger.nodes.ids.count) / 2
    let slice = (0..<size).compactMap { _ in lanes.popFirst() }
    if lanes.isEmpty {
      // Release the queue's storage.
      lanes = FIFO()
    } else {
      ledger.timers.add(ledger.now + SchedulerLimits.routingGap, .routing)
    }
    return slice
  }

  mutating func add(tasks count: Int, at home: NodeID) {
    homes.insert(home)
    taskCount += count
  }

  /// Schedules dispatch to the collected homes, unless it should be deferred further.
  mutating func endSlice(_ ledger: inout Ledger) {
    let since = deferredSince ?? ledger.now
    deferredSince = since
    let isEnough = taskCount >= ledger.nodes.ids.count * SchedulerLimits.initialShardTasks
    guard lanes.isEmpty || isEnough || ledger.now - since >= SchedulerLimits.routingLinger else { return }
    for home in exchange(&homes, with: NodeSet()).members(in: ledger.nodes) { ledger.recheck(home) }
    taskCount = 0
    deferredSince = nil
  }
}
