/// The batch of a shard whose coordinator takes additions.
final class ShardBatch: Sendable {
  let secrets: ShardSecrets?
  let context: SharedContext?
  let takenKeys: TakenKeys.Scope
  let cookieJars: CookieJarCache.Scope
  /// The coordinator's `MessageVersion`.
  let version: Int

  init(
    secrets: ShardSecrets?, context: SharedContext?, takenKeys: TakenKeys.Scope, cookieJars: CookieJarCache.Scope,
    version: Int
  ) {
    self.cookieJars = cookieJars
    (self.secrets, self.context, self.takenKeys, self.version) = (secrets, context, takenKeys, version)
  }
}
