internal import Digests
internal import JSON
internal import Messages

/// The secrets that a coordinator sent with a shard. The arguments of the shard's tasks refer to them by placeholders.
struct ShardSecrets: Sendable {
  let secrets: Secrets
  /// Redacts the secrets in results and error messages.
  let mask: SecretMask
  /// A hash of the names and values of the secrets.
  let digest: String

  init(_ secrets: Secrets) {
    self.secrets = secrets
    mask = secrets.mask
    digest = Digest.identifier(secrets.json.text)
  }

  /// Prepares a task with the secrets substituted for its placeholders. The secrets are masked in the task's result,
  /// and in any error from the preparation. `isTemplate` is true for the arguments of a flow (a multi-step task), which
  /// have placeholders of their own.
  func prepare(
    _ arguments: JSONValue, isTemplate: Bool, with prepare: (JSONValue) throws(TaskFailure) -> PreparedTask
  ) throws(TaskFailure) -> PreparedTask {
    let filled: JSONValue
    do { filled = try secrets.fill(arguments, isTemplate: isTemplate) } catch {
      throw TaskFailure(.badArguments, error.message, pointer: "/args")
    }
    do {
      var task = try prepare(filled)
      // These three arguments make up the request's URL.
      let isInURL = ["url", "query", "next"].contains { arguments[$0].map { Secrets.areUsed(in: $0.bytes) } == true }
      task.mask(mask, isInURL: isInURL)
      return task
    } catch { throw error.masked(by: mask) }
  }
}
