/// Lets a coordinator tell a node that was only unreachable from one that went down.
///
/// A node whose first loop was blocked counts as having gone down. Otherwise a task that blocks it until gossip
/// declares the node dead would be cleared of suspicion each time, and would run again forever.
struct ProcessIdentity {
  /// Less than any gossip profile needs to declare a member dead.
  private static let stall = Duration.seconds(3)

  private var number = Self.draw()
  private var isStalled = false

  /// - Parameter lag: the longest recent turn of the loop that gossips.
  @discardableResult
  mutating func update(lag: Duration) -> Int {
    if lag >= Self.stall, !isStalled { number = Self.draw() }
    isStalled = lag >= Self.stall
    return number
  }

  /// Fits a JSON number.
  private static func draw() -> Int { .random(in: 1..<1 << 52) }
}
