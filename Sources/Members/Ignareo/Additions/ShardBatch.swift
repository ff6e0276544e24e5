internal import Messages

/// The batch-wide state that a shard's tasks can access. Only a task that has it can make additions (child tasks and
/// shared data for its batch).
final class ShardBatch: Sendable {
  /// The batch's entries in the node's caches, which outlive a shard.
  struct Caches: Sendable {
    /// The deduplication keys of the batch's tasks that this node has received.
    let receivedKeys: ReceivedKeys.Scope
    let cookieJars: CookieJarCache.Scope
    let robots: RobotsCache.Scope
  }

  let secrets: ShardSecrets?
  /// The value that an earlier task set for all later tasks of the batch, if any.
  let context: SharedContext?
  let caches: Caches

  init(secrets: ShardSecrets?, context: SharedContext?, caches: Caches) {
    self.secrets = secrets
    self.context = context
    self.caches = caches
  }

  /// Returns a batch without a coordinator, whose only purpose is to let an attempt add tasks.
  static func standalone() -> ShardBatch {
    let caches = Caches(
      receivedKeys: ReceivedKeys().scope(batch: nil, from: ShardSender()),
      cookieJars: CookieJarCache().scope(batch: nil),
      robots: RobotsCache().scope(batch: nil))
    return ShardBatch(secrets: nil, context: nil, caches: caches)
  }
}
