import Batch
import Coordinator
import Fetch
import Flags
import JSON
import Job
import Messages
import Tables

/// The parsed and validated flags of `ignareo submit`, which `ignareo run` also accepts.
struct SubmitPlan: Sendable {
  var source: SourcePlan
  let request: RequestFlags
  var options = BatchOptions()
  let idempotencyKey: String?
  let detach: Bool
  /// The rate and concurrency limit as API JSON; nil for none.
  var limit: JSONValue?
  var output: OutputChoice
  let conditions: FailConditions
  let summaryBy: String?
  let wantsJSON: Bool

  static let flags =
    SourcePlan.flags + RequestFlags.flags + [
      Flag("keep-columns", .boolean, "put the input's columns first in the output, and its rows in input order"),
      Flag("skip-invalid", .boolean, "give each invalid line an error result instead of refusing the input"),
      SecretFlag.flag,
      Flag("stop-after", .value("N"), "pause after N consecutive 401, 402 or 403 responses of one host; 0 is off"),
      Flag("name", .value("S"), "a display name for the batch"),
      Flag("idempotency-key", .value("K"), "resubmitting the same key and file returns the same batch"),
      Flag("open", .boolean, "accept more tasks from `ignareo add`, until `ignareo close`; FILE may be empty"),
      Flag(
        "limit", .value("LIMIT"),
        "for each host of the tasks' URLs (or each key, if they have one), across all nodes: "
          + "\(TaskLimit.syntaxExamples)"
      ),
      LimitText.outageFlag,
      Flag("results-to", .value("POOL"), "put the value of each successful task into a pool, for another batch"),
      Flag("detach", .boolean, "print the batch's id and exit"),
      Flag("summary-by", .value("FIELD"), "count the results by a field, such as value.status"),
    ] + OutputChoice.flags + FailConditions.flags

  var secrets: Secrets { options.secrets }

  func submission(_ preflight: Preflight) -> Submission {
    var options = options
    options.hostLimit = limit
    // An older coordinator would ignore the secrets' header, and run the tasks with unfilled placeholders. It rejects
    // `stop_after` as unknown.
    if !secrets.isEmpty { options.stopAfter = options.stopAfter ?? 0 }
    return Submission(
      conversionOptions: source.conversionOptions, options: options, idempotencyKey: idempotencyKey,
      summaryField: summaryBy, preflight: preflight)
  }

  /// - Parameters:
  ///   - isEmbedded: whether the tasks run in this process.
  ///   - isJob: true for `run`, which writes results even without `--output`.
  init(_ flags: ScannedFlags, isEmbedded: Bool = false, isJob: Bool = false, defaultLimit: String? = nil)
    throws(UsageError)
  {
    request = try RequestFlags(flags, isEmbedded: isEmbedded)
    source = try SourcePlan(flags, request: request, isEmbedded: isEmbedded)
    if let conflict = request.flowConflict, (source.conversionOptions.template?.task).flatMap(FetchKind.init) == .flow {
      throw UsageError(conflict)
    }
    options.secrets = try SecretFlag.secrets(flags)
    options.stopAfter = try flags.integer("stop-after", in: BatchChange.stopAfterRange)
    options.name = flags.text("name")
    idempotencyKey = flags.text("idempotency-key")
    detach = flags.has("detach")
    options.isOpen = flags.has("open")
    options.resultsTo = flags.text("results-to")
    limit = try LimitText.values((flags.text("limit") ?? defaultLimit).map { [$0] } ?? [], flags).first { !$0.isNull }
    output = try OutputChoice(flags, keepsColumns: flags.has("keep-columns"), isJob: isJob)
    conditions = try FailConditions(flags)
    summaryBy = flags.text("summary-by")
    wantsJSON = flags.has("json")
    for flag in OutputChoice.names + ["fail-if", "summary-by"] where detach && flags.has(flag) {
      throw flags.error(flag, "requires following the batch, so it cannot be used with --detach")
    }
    for flag in OutputChoice.names where output.path == nil && !isJob && flags.has(flag) {
      throw flags.error(flag, "sets how results are written: specify a file with --output")
    }
    if summaryBy?.contains(",") == true {
      throw flags.error("summary-by", "takes one field, such as value.status")
    }
    if let problem = summaryBy.flatMap({ ResultField.problem(of: $0) }) { throw flags.error("summary-by", problem) }
    // The results go to standard output with `--output -`, and also in an attached `run` without `--output`.
    if wantsJSON, output.path == "-" || isJob && output.path == nil && !detach {
      throw flags.error("output", "standard output cannot carry both the results and the --json summary: name a file")
    }
    try flags.checkIdempotencyKey()
  }
}

extension ScannedFlags {
  func checkIdempotencyKey() throws(UsageError) {
    if let key = text("idempotency-key"), !key.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) {
      throw error("idempotency-key", "must contain only visible ASCII characters")
    }
  }
}
