import Clockwork

/// An annotation on the dashboard's charts: an event that may explain a subsequent change in a curve.
struct Mark {
  enum Kind: String {
    case nodeJoined = "node_joined"
    case nodeLeft = "node_left"
    case nodeDied = "node_died"
    case paused, resumed
    case limitChanged = "limit_changed"
  }

  let at: Instant
  let kind: Kind
  var node: String?
}

/// The most recent marks, oldest first.
struct Marks {
  /// Old marks are removed in bulk: once there are twice this many, the oldest half is dropped.
  private static let trimCount = 100

  private(set) var all: [Mark] = []

  mutating func add(_ mark: Mark) {
    if all.count >= Self.trimCount * 2 { all.removeFirst(Self.trimCount) }
    all.append(mark)
  }
}
