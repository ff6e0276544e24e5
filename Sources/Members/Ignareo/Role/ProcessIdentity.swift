/// A random number that identifies a node's process. A coordinator uses it to distinguish a node that was only
/// unreachable (same number) from a node that went down (new number).
///
/// The number also changes when the node's first event loop stalls. Otherwise, a task that blocks that loop until
/// gossip declares the node dead would never be blamed for the failure, and would be retried forever.
struct ProcessIdentity {
  /// The lag that counts as a stall. It is shorter than the time that any gossip profile needs to declare a member
  /// dead.
  private static let stallThreshold = Duration.seconds(3)

  private var number = Self.randomNumber()
  private var isStalled = false

  /// Returns the number, after replacing it if a new stall has begun.
  ///
  /// - Parameter lag: the duration of the longest recent iteration of the first loop, which runs gossip.
  @discardableResult
  mutating func update(lag: Duration) -> Int {
    if lag >= Self.stallThreshold, !isStalled { number = Self.randomNumber() }
    isStalled = lag >= Self.stallThreshold
    return number
  }

  /// Returns a random number that is small enough for any JSON parser to represent exactly.
  private static func randomNumber() -> Int { .random(in: 1..<1 << 52) }
}
