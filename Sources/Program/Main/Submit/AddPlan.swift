import Flags
import JSON
import Job

/// The input and flags of `ignareo add`, `ignareo queue NAME add` and `ignareo pool NAME add`, which add tasks to an
/// open batch or a queue, or items (values from which batches build tasks) to a pool.
struct AddPlan: Sendable {
  static let flags =
    SourcePlan.flags + [.idempotencyKey.described(as: "repeating the command with the same key and file adds nothing")]

  private let source: SourcePlan
  private let input: InputFile
  var submission = Submission()

  init(_ flags: ScannedFlags, file: String?, makesItems: Bool = false) throws(UsageError) {
    submission.idempotencyKey = try flags[.idempotencyKey]
    source = try SourcePlan(flags, file: file, makesItems: makesItems)
    submission.conversionOptions = source.conversionOptions
    input = try source.input()
  }

  /// - Returns: the coordinator's response; nil for a dry run.
  func send(to target: UploadTarget, _ client: ClusterClient) async throws(Failure) -> JSONValue? {
    var submission = submission
    submission.target = target
    guard !source.isDryRun else {
      try await DryRun(client, submission).run(input)
      return nil
    }
    let response = try await Upload(client, submission).send(input).document
    if let count = response["duplicates"]?.int { Terminal.say(Submit.message(duplicates: count)) }
    await MissingTypes.report(response["missing_task_types"]?.elements?.compactMap(\.string) ?? [], client)
    return response
  }
}
