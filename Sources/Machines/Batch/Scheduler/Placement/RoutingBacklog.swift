import Clockwork

/// The lanes of large batches that wait to be routed in slices, so that a million hosts do not block the event loop.
///
/// One slice gives each node of a large fleet only a few tasks. Their homes are therefore not served until the slices
/// add up to a shard for each node, until the last slice, or for `routingLinger`.
struct RoutingBacklog: Sendable {
  private var lanes = FIFO<LaneRef>()
  /// The homes that slices have queued tasks for, and the number of those tasks.
  private var homes = NodeSet()
  private var tasks = 0
  private var lingersSince: Instant?

  mutating func append(_ more: ArraySlice<LaneRef>, _ ledger: inout Ledger) {
    if lanes.isEmpty { ledger.timers.add(ledger.now + SchedulerLimits.routingGap, .routing) }
    for ref in more { lanes.append(ref) }
  }

  /// Removes the next slice. Follow it with `endSlice`.
  mutating func nextSlice(_ ledger: inout Ledger) -> [LaneRef] {
    let size = SchedulerLimits.routingSlice(nodes: ledger.nodes.ids.count) / 2
    let slice = (0..<size).compactMap { _ in lanes.popFirst() }
    if lanes.isEmpty {
      lanes = FIFO()
    } else {
      ledger.timers.add(ledger.now + SchedulerLimits.routingGap, .routing)
    }
    return slice
  }

  mutating func add(tasks count: Int, at home: NodeID) {
    homes.insert(home)
    tasks += count
  }

  mutating func endSlice(_ ledger: inout Ledger) {
    let since = lingersSince ?? ledger.now
    lingersSince = since
    let isEnough = tasks >= ledger.nodes.ids.count * SchedulerLimits.firstShardTasks
    guard lanes.isEmpty || isEnough || ledger.now - since >= SchedulerLimits.routingLinger else { return }
    for home in exchange(&homes, with: NodeSet()).members(in: ledger.nodes) { ledger.recheck(home) }
    (tasks, lingersSince) = (0, nil)
  }
}
