import Clockwork

/// Something that happened at a moment and may explain what a curve does behind it.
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

/// The latest of them.
struct Marks {
  private static let most = 100

  private(set) var all: [Mark] = []

  mutating func add(_ mark: Mark) {
    if all.count >= Self.most * 2 { all.removeFirst(Self.most) }
    all.append(mark)
  }
}
