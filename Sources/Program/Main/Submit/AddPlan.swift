import Flags
import JSON

/// The input of `ignareo add` and `ignareo queue NAME add`.
struct AddPlan: Sendable {
  static let flags =
    SourcePlan.flags + [
      Flag("idempotency-key", .value("K"), "repeating the command with the same key and file adds nothing")
    ]

  private let source: SourcePlan
  private let input: InputFile
  private let key: String?

  init(_ flags: ScannedFlags, file: String?) throws(UsageError) {
    try flags.checkIdempotencyKey()
    source = try SourcePlan(flags, file: file)
    (input, key) = (try source.input(), flags.text("idempotency-key"))
  }

  /// - Returns: the coordinator's response; nil for a dry run.
  func send(to target: UploadTarget, _ client: ClusterClient) async throws(Failure) -> JSONValue? {
    guard !source.isDryRun else {
      _ = try await DryRun(client, input, source.order, to: target).run()
      return nil
    }
    let answer = try await Upload(client, input, source.order, idempotencyKey: key, to: target).send().answer
    if let count = answer["duplicates"]?.int { Terminal.say(Submit.note(duplicates: count)) }
    await MissingTypes.tell(answer["missing_task_types"]?.elements?.compactMap(\.string) ?? [], client)
    return answer
  }
}
