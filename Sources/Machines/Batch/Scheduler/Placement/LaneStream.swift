import Clockwork

/// One batch's lanes in one run queue: the highest priority first, and first in first out within each.
struct LaneStream: Sendable {
  private struct Level: Sendable {
    let priority: Int8
    var lanes = FIFO<LaneID>()
  }

  /// Descending by priority; none is empty.
  private var levels: [Level] = []
  /// Whether any of its lanes has a custom key.
  private(set) var hasKeys = false

  var first: (lane: LaneID, priority: Int8)? {
    levels.isEmpty ? nil : levels[0].lanes.first.map { ($0, levels[0].priority) }
  }

  var all: [LaneID] { levels.flatMap(\.lanes) }

  mutating func append(_ lane: LaneID, priority: Int8, hasKey: Bool) {
    let level = levels.firstIndex { $0.priority <= priority } ?? levels.count
    if level == levels.count || levels[level].priority != priority {
      levels.insert(Level(priority: priority), at: level)
    }
    levels[level].lanes.append(lane)
    hasKeys = hasKeys || hasKey
  }

  mutating func removeFirst() {
    _ = levels[0].lanes.popFirst()
    if levels[0].lanes.isEmpty { levels.removeFirst() }
  }

  /// Lanes that had a higher priority stay in front.
  mutating func merge(into priority: Int8) {
    guard !levels.isEmpty else { return }
    var merged = Level(priority: priority, lanes: levels[0].lanes)
    for level in levels.dropFirst() { for lane in level.lanes { merged.lanes.append(lane) } }
    levels = [merged]
  }
}
