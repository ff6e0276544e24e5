/// The batch of a shard whose coordinator takes additions.
final class ShardBatch: Sendable {
  /// The batch's entries in the node's caches, which outlive a shard.
  struct Caches: Sendable {
    let takenKeys: TakenKeys.Scope
    let cookieJars: CookieJarCache.Scope
    let robots: RobotsCache.Scope
  }

  let secrets: ShardSecrets?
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
}
