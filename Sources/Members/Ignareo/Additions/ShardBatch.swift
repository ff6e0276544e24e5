internal import Messages

/// The batch-wide state that a shard's tasks can access. It exists only if the shard's coordinator supports additions
/// (child tasks and shared data that a task adds to its batch).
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
  /// The coordinator's `MessageVersion`.
  let version: Int

  init(secrets: ShardSecrets?, context: SharedContext?, caches: Caches, version: Int) {
    self.secrets = secrets
    self.context = context
    self.caches = caches
    self.version = version
  }

  /// Returns a batch without a coordinator, whose only purpose is to let an attempt add tasks.
  static func standalone() -> ShardBatch {
    let caches = Caches(
      receivedKeys: ReceivedKeys().scope(batch: nil, from: ShardSender(name: "", epoch: 0)),
      cookieJars: CookieJarCache().scope(batch: nil),
      robots: RobotsCache().scope(batch: nil))
    return ShardBatch(secrets: nil, context: nil, caches: caches, version: MessageVersion.current)
  }
}
