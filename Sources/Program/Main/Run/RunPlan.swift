import Coordinator
import Fetch
import Flags
import Ignareo
import JSON
import Job
import Loop
import Messages
import Role
import Tables

extension AnyFlag {
  static let events = Flag(
    "events", .boolean, "write results, warnings and messages as JSON lines", group: .programs, env: .ignored)
  static let resume = Flag(
    "resume", .value("DIR"), "the directory that remembers a job with --events; implies --only-new", group: .programs,
    env: .ignored)
}

/// The parsed and validated flags of `ignareo run` and `crawl`. Without `--coordinator`, the job runs on a coordinator
/// and a node that are embedded in this process.
struct RunPlan: Sendable {
  /// The default of `--stop-after`: a batch pauses after this many consecutive 401, 402 or 403 responses from one host.
  private static let defaultStopAfter = 50
  static let defaultLimit = TaskLimit(isAuto: true)

  /// The flags that `run` and `crawl` have, and `submit` lacks.
  static let jobFlags: [AnyFlag] =
    RerunFlags.flags + [.cache, .offline] + NodeConfiguration.tuningDeclarations
    + [.events, .resume, .stopAfterFailures, .login, .flagsFrom]
  static let flags = ClusterClient.flags + SubmitPlan.flags + jobFlags

  var submit: SubmitPlan
  /// The configuration of the embedded node, or nil if the job runs on a remote cluster.
  private(set) var node: NodeConfiguration?
  let resumeDirectory: ResumeDirectory?
  let login: LoginFlag?
  let cache: CacheFlags?
  /// Nil without `--stop-after-failures`.
  let failureLimit: Int?
  var job = JobDescription()
  /// The warning to show before a crawl that uses credentials.
  var loginWarning: String?
  /// The reports that the job prints when it ends.
  var reporters: [any JobReporter] = []
  var checksLinks = false
  /// False if a link check outputs only its findings, and no task results.
  let writesResults: Bool

  /// Returns whether the job runs in this process, and refuses the flags that do not apply there or on a cluster.
  static func isEmbedded(_ flags: ScannedFlags) throws(UsageError) -> Bool {
    let isEmbedded = !flags.has(.coordinator)
    if isEmbedded {
      let reason = "needs a cluster; name its coordinator with --coordinator"
      try flags.refuse(onCommandLine: [.detach, .schedule, .open, .resultsTo, .secure, .ca], reason)
    } else {
      let reason = "configures the embedded node; on a cluster, pass it to `ignareo node`"
      // A login runs in this process in any case.
      let unused = NodeConfiguration.tuningDeclarations.filter { $0 !== AnyFlag.allowTarget || !flags.has(.login) }
      try flags.refuse(onCommandLine: unused, reason)
    }
    if flags.has(.events) {
      try flags.refuse([.json, .detach], "does not apply to a job whose results a program reads")
    }
    return isEmbedded
  }

  /// For `run`.
  init(_ flags: ScannedFlags) throws(UsageError) {
    let request = try RequestFlags(flags, isEmbedded: Self.isEmbedded(flags))
    let source = try SourcePlan(flags, request: request)
    try self.init(flags, SubmitPlan(flags, request, source, isJob: true, defaultLimit: Self.defaultLimit))
  }

  init(_ flags: ScannedFlags, _ plan: SubmitPlan, writesResults: Bool = true) throws(UsageError) {
    let isEmbedded = !flags.has(.coordinator)
    submit = plan
    self.writesResults = writesResults
    node = isEmbedded ? try NodeConfiguration(tuning: flags) : nil
    login = try LoginFlag(flags, plan)
    cache = try CacheFlags(flags, plan, isEmbedded: isEmbedded)
    failureLimit = try flags[.stopAfterFailures]
    if plan.detach, (failureLimit ?? 0) > 0 { throw flags.error(.stopAfterFailures, SubmitPlan.detachConflict) }
    resumeDirectory = flags.text(.resume).map(ResumeDirectory.init)
    if let cache { use(cache) }
    job.limit = submit.limit ?? .null
    job.hasExplicitLimit = flags.has(.limit)
    job.listsSites = submit.output.hasSites
    job.keepsSiteCells = job.listsSites && submit.output.keepsColumns
    job.batchKey = submit.idempotencyKey
    job.saveLocation = submit.request.save?.location
    job.columns = submit.output.columns
    job.isTable = submit.output.format != .lines
    job.summaryField = submit.summaryBy
    // With `--each`, the columns name fields of the extracted items and not of the result, even a column called
    // `value`.
    if flags.has(.each) { job.columns = nil }
    // Remember any `--fail-if` condition that needs a batch's statistics, and cannot be evaluated on stored results.
    job.batchCondition = submit.conditions.all.first { !ResultStatistics.covers($0.measure) }?.text
    job.splitsResponses = flags.has(.rows)
    job.templates = [submit.source.conversionOptions.template?.value, submit.request.overrides].compactMap { $0 }
    for task in job.templates {
      task["args"]?["headers"]?.forEachMember { name, value in
        // Record the headers that are filled in from a row's cells.
        if value.text.contains("{{") { job.cellHeaders.insert(name.string.lowercased()) }
      }
    }
    job.start = submit.request.startAt.map { (flags.text(.at) ?? "", $0) }
    // The job keeps its state next to its output, unless that is a stream, such as a pipe.
    if let path = writesResults ? submit.output.path : flags.text(.report), path != "-",
      (try? FileStatus(at: path).isRegular) != false
    {
      job.stateDirectory = path + ".ignareo"
    }
    try readEventFlags(flags)
    try RerunFlags.read(flags, into: &job)
  }

  private mutating func use(_ cache: CacheFlags) {
    submit.source.override(CacheArgument.name, with: cache.argument)
    submit.output.hasChanges = true
    reporters.append(ChangeTally())
    job.cacheMode = cache.isOffline ? .offline : .revalidating
    if cache.isOffline { submit.limit = nil }
  }

  private mutating func readEventFlags(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.has(.events) else {
      guard resumeDirectory != nil else { return }
      throw flags.error(.resume, "needs --events; a job with --output FILE resumes when you repeat its command")
    }
    if submit.output.path != nil, job.stateDirectory == nil { throw flags.error(.output, "must be a regular file") }
    if flags.text(.resume) == "" { throw flags.error(.resume, "needs the name of a directory") }
    if resumeDirectory != nil, let state = job.stateDirectory, Directory.exists(state) {
      throw flags.error(
        .resume, "would ignore the rows that \(Table.printable(state)) remembers; use --only-new instead")
    }
    job.emitsResults = true
    // Without an output file, the reading program gets the only copy of the results, so they include each response's
    // headers and body.
    job.showsResponses = submit.output.path == nil
    job.stateDirectory = resumeDirectory?.statePath ?? job.stateDirectory
  }

  /// Makes the embedded node read this site. Such a job keeps no state.
  mutating func read(_ site: CheckedSite) {
    node?.checkedSite = site
    job.stateDirectory = nil
  }

  /// The `--stop-after` value for a batch. It is off by default for a retry, because all its tasks have failed before,
  /// so consecutive 401 to 403 responses do not indicate bad credentials.
  func stopAfter(isRetry: Bool) -> Int { submit.options.stopAfter ?? (isRetry ? 0 : Self.defaultStopAfter) }
}
