import Batch
import Coordinator
import Fetch
import Flags
import JSON
import Job
import Messages
import Tables

extension AnyFlag {
  static let stopAfter = Flag(
    "stop-after", .integer(in: BatchChange.stopAfterRange),
    "pause after N consecutive 401, 402 or 403 responses of one host; 0 is off", group: .failures, rank: 3, env: .read)
  static let batchName = Flag("name", .value("S"), "a display name for the batch", group: .output, env: .read)
  static let idempotencyKey = Flag(
    "idempotency-key", .value("K", parse: SubmitPlan.checked(key:)),
    "resubmitting the same key and file returns the same batch", group: .cluster, env: .read)
  static let open = Flag(
    "open", .boolean, "accept more tasks from `ignareo add`, until `ignareo close`; FILE may be empty", group: .cluster,
    rank: 6, env: .read)
  static let resultsTo = Flag(
    "results-to", .value("POOL"), "put the value of each successful task into a pool, for another batch",
    group: .cluster, rank: 7, env: .read)
  static let detach = Flag("detach", .boolean, "print the batch's id and exit", group: .cluster, rank: 5, env: .read)
  static let summaryBy = Flag(
    "summary-by", .value("FIELD", parse: SubmitPlan.checked(field:)),
    "count the results by a field, such as value.status", group: .output, rank: 6, env: .read)
}

/// The parsed and validated flags of `ignareo submit`, which `ignareo run` also accepts.
struct SubmitPlan: Sendable {
  var source: SourcePlan
  let request: RequestFlags
  var options = BatchOptions()
  let idempotencyKey: String?
  let schedule: SchedulePlan?
  /// Whether the command exits without following a batch.
  let detach: Bool
  /// The rate and concurrency limit as API JSON; nil for none.
  var limit: JSONValue?
  var output: OutputChoice
  let conditions: FailConditions
  var summaryBy: String?
  let wantsJSON: Bool

  static let detachConflict = "requires following the batch, so it cannot be used with --detach"
  static let flags: [AnyFlag] =
    SourcePlan.flags + RequestFlags.flags + [
      .keepColumns, .skipInvalid, .secret, .stopAfter, .batchName, .idempotencyKey, .open, .limit, .outageTimeout,
      .resultsTo, .detach, .summaryBy, .output, .columns, .rows, .csv, .semicolons, .failIf,
    ]
  /// The flags that `crawl` has too.
  static let pageFlags: [AnyFlag] =
    SourcePlan.fileFlags + [.dryRun] + RequestFlags.pageFlags + [
      .skipInvalid, .secret, .stopAfter, .batchName, .idempotencyKey, .limit, .outageTimeout, .detach, .summaryBy,
      .output, .columns, .csv, .semicolons, .failIf,
    ]

  var secrets: Secrets { options.secrets }
  var target: UploadTarget { schedule.map { .schedule($0) } ?? .batches }

  func submission(_ preflight: Preflight) -> Submission {
    var options = options
    options.hostLimit = limit
    // Stored idempotency keys hold a digest of the query with this value, so a rerun without it would be refused.
    if !secrets.isEmpty { options.stopAfter = options.stopAfter ?? 0 }
    return Submission(
      conversionOptions: source.conversionOptions, target: target, options: options, idempotencyKey: idempotencyKey,
      summaryField: summaryBy, preflight: preflight)
  }

  /// For `submit`.
  init(_ flags: ScannedFlags) throws(UsageError) {
    try SchedulePlan.refuseConflicts(flags)
    let request = try RequestFlags(flags, isEmbedded: false)
    try self.init(flags, request, SourcePlan(flags, request: request), isJob: false, defaultLimit: nil)
  }

  /// - Parameters:
  ///   - isJob: whether the results are written even without `--output`.
  ///   - defaultLimit: the default of `--limit` and `--outage-timeout`.
  init(_ flags: ScannedFlags, _ request: RequestFlags, _ source: SourcePlan, isJob: Bool, defaultLimit: TaskLimit?)
    throws(UsageError)
  {
    self.request = request
    self.source = source
    if let conflict = request.flowConflict, (source.conversionOptions.template?.task).flatMap(FetchKind.init) == .flow {
      throw UsageError(conflict)
    }
    options.secrets = try flags[.secret]
    options.stopAfter = try flags[.stopAfter]
    options.name = flags.text(.batchName)
    idempotencyKey = try flags[.idempotencyKey]
    schedule = try SchedulePlan(flags)
    detach = flags.has(.detach) || schedule != nil
    options.isOpen = flags.has(.open)
    options.resultsTo = flags.text(.resultsTo)
    let limits = try [flags[.limit] ?? defaultLimit].compactMap(\.self)
    limit = try LimitText.values(limits, flags, outageTimeout: defaultLimit?.outageTimeout).first { !$0.isNull }
    output = try OutputChoice(flags, keepsColumns: source.conversionOptions.keepsColumns, isJob: isJob)
    conditions = try flags[.failIf]
    wantsJSON = flags.has(.json)
    if detach { try flags.refuse(OutputChoice.flags + [.failIf, .summaryBy], Self.detachConflict) }
    if output.path == nil, !isJob {
      try flags.refuse(OutputChoice.flags, "sets how results are written: specify a file with --output")
    }
    summaryBy = try flags[.summaryBy]
    // The results go to standard output with `--output -`, and also in an attached `run` without `--output`.
    if wantsJSON, output.path == "-" || isJob && output.path == nil && !detach {
      throw flags.error(.output, "standard output cannot carry both the results and the --json summary: name a file")
    }
  }

  fileprivate static func checked(field: String) throws(UsageError) -> String {
    if field.contains(",") { throw UsageError("takes one field, such as value.status") }
    if let problem = ResultField.problem(of: field) { throw UsageError(problem) }
    return field
  }

  fileprivate static func checked(key: String) throws(UsageError) -> String {
    if key.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) { return key }
    throw UsageError("must contain only visible ASCII characters")
  }
}
