import Clockwork

/// The lanes that one batch has in one of the scheduler's run queues. A lane is a queue of tasks that are scheduled
/// alike. Lanes are ordered by descending priority, and first in, first out within a priority.
struct LaneStream: Sendable {
  private struct Level: Sendable {
    let priority: Int8
    var lanes = FIFO<LaneID>()
  }

  /// Sorted by descending priority. No level is empty.
  private var levels: [Level] = []
  /// Whether any lane that was appended has a custom key (a routing key other than the tasks' host).
  private(set) var hasCustomKeys = false

  var first: (lane: LaneID, priority: Int8)? {
    levels.isEmpty ? nil : levels[0].lanes.first.map { ($0, levels[0].priority) }
  }

  var all: [LaneID] { levels.flatMap(\.lanes) }

  mutating func append(_ lane: LaneID, priority: Int8, hasCustomKey: Bool) {
    let level = levels.firstIndex { $0.priority <= priority } ?? levels.count
    if level == levels.count || levels[level].priority != priority {
      levels.insert(Level(priority: priority), at: level)
    }
    levels[level].lanes.append(lane)
    hasCustomKeys = hasCustomKeys || hasCustomKey
  }

  mutating func removeFirst() {
    _ = levels[0].lanes.popFirst()
    if levels[0].lanes.isEmpty { levels.removeFirst() }
  }

  /// Gives all lanes the same priority. Lanes that had a higher priority stay in front.
  mutating func merge(into priority: Int8) {
    guard !levels.isEmpty else { return }
    var merged = Level(priority: priority, lanes: levels[0].lanes)
    for level in levels.dropFirst() { for lane in level.lanes { merged.lanes.append(lane) } }
    levels = [merged]
  }
}
