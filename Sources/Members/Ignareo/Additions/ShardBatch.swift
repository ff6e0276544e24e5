/// The batch of a shard whose coordinator takes additions.
final class ShardBatch: Sendable {
  let secrets: ShardSecrets?
  let context: SharedContext?
  let takenKeys: TakenKeys.Scope

  init(secrets: ShardSecrets?, context: SharedContext?, takenKeys: TakenKeys.Scope) {
    (self.secrets, self.context, self.takenKeys) = (secrets, context, takenKeys)
  }
}
