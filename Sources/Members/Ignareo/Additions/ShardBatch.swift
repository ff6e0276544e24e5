/// The batch of a shard whose coordinator takes additions.
final class ShardBatch: Sendable {
  let secrets: ShardSecrets?
  let context: SharedContext?

  init(secrets: ShardSecrets? = nil, context: SharedContext? = nil) {
    (self.secrets, self.context) = (secrets, context)
  }
}
