internal import Digests
internal import JSON
internal import Messages

/// The secrets that came with a shard.
struct ShardSecrets: Sendable {
  let secrets: Secrets
  let mask: SecretMask
  /// A hash of their names and values.
  let digest: String

  init(_ secrets: Secrets) {
    self.secrets = secrets
    mask = secrets.mask
    digest = Digest.identifier(secrets.json.text)
  }

  /// Prepares a task with its placeholders filled in, and masks the secrets in whatever comes of it.
  func prepare(
    _ arguments: JSONValue, isTemplate: Bool, with prepare: (JSONValue) throws(TaskFailure) -> PreparedTask
  ) throws(TaskFailure) -> PreparedTask {
    let filled: JSONValue
    do { filled = try secrets.fill(arguments, isTemplate: isTemplate) } catch {
      throw TaskFailure(.badArguments, error.message, pointer: "/args")
    }
    do {
      var task = try prepare(filled)
      let isInURL = ["url", "query", "next"].contains { arguments[$0].map { Secrets.areUsed(in: $0.bytes) } == true }
      task.mask(mask, isInURL: isInURL)
      return task
    } catch { throw error.masked(by: mask) }
  }
}
