import Coordinator
import Fetch
import Flags
import Ignareo
import JSON
import Job
import Loop
import Tables

/// The parsed and validated flags of `ignareo run` and `crawl`. Without `--coordinator`, the job runs on a coordinator
/// and a node that are embedded in this process.
struct RunPlan: Sendable {
  /// The default of `--stop-after`: a batch pauses after this many consecutive 401, 402 or 403 responses from one host.
  private static let defaultStopAfter = 50

  static let flags =
    ClusterClient.flags + SubmitPlan.flags + RerunFlags.flags + CacheFlags.flags + NodeConfiguration.tuningDeclarations
    + [
      Flag("events", .boolean, "write results, warnings and messages as JSON lines", readsEnvironment: false),
      Flag(
        "resume", .value("DIR"), "the directory that remembers a job with --events; implies --only-new",
        readsEnvironment: false),
      FailureWatch.flag, LoginFlag.flag, FlagDocument.flag,
    ]

  var submit: SubmitPlan
  /// The configuration of the embedded node, or nil if the job runs on a remote cluster.
  let node: NodeConfiguration?
  let resumeDirectory: ResumeDirectory?
  let login: LoginFlag?
  let cache: CacheFlags?
  /// Nil without `--stop-after-failures`.
  let failureLimit: Int?
  var job = JobDescription()
  /// The warning to show before a crawl that uses credentials.
  var loginWarning: String?
  /// Tracks which pages a crawl did not reach. Nil unless a crawl is actually executed.
  var coverage: CrawlCoverage?
  /// Nil without `--check-links`.
  var audit: LinkAudit?
  /// The newest crawl feature that the job uses, and the `MessageVersion` that the coordinator needs to support it.
  var newestFeature: (name: String, version: Int)?
  /// False if a link check outputs only its findings, and no task results.
  let writesResults: Bool

  init(_ flags: ScannedFlags, isCrawl: Bool = false, writesResults: Bool = true) throws(UsageError) {
    let isEmbedded = !flags.has("coordinator")
    if isEmbedded, let flag = ["detach", "open", "results-to", "secure", "ca"].first(where: flags.isOnCommandLine) {
      throw flags.error(flag, "needs a cluster; name its coordinator with --coordinator")
    }
    if !isEmbedded, let flag = NodeConfiguration.tuningDeclarations.map(\.name).first(where: flags.isOnCommandLine) {
      throw flags.error(flag, "configures the embedded node; on a cluster, pass it to `ignareo node`")
    }
    if flags.has("events"), let flag = ["json", "detach"].first(where: flags.has) {
      throw flags.error(flag, "does not apply to a job whose results a program reads")
    }
    self.writesResults = writesResults
    submit = try SubmitPlan(flags, isEmbedded: isEmbedded, isJob: writesResults, defaultLimit: "auto")
    node = isEmbedded ? try NodeConfiguration(tuning: flags) : nil
    login = try LoginFlag(flags, submit, isCrawl: isCrawl)
    cache = try CacheFlags(flags, submit, isEmbedded: isEmbedded)
    failureLimit = try FailureWatch.limit(flags)
    submit.output.isCrawl = isCrawl
    resumeDirectory = flags.text("resume").map(ResumeDirectory.init)
    if let cache { use(cache) }
    job.limit = submit.limit ?? .null
    job.hasExplicitLimit = flags.has("limit")
    job.batchKey = submit.idempotencyKey
    job.saveLocation = submit.request.save?.location
    job.columns = submit.output.columns
    job.isTable = submit.output.format != .lines
    job.summaryField = submit.summaryBy
    // With `--each`, the columns name fields of the extracted items and not of the result, even a column called
    // `value`.
    if flags.has("each") { job.columns = nil }
    // Remember any `--fail-if` condition that needs a batch's statistics, and cannot be evaluated on stored results.
    job.batchCondition = submit.conditions.all.first { !ResultStatistics.covers($0.measure) }?.text
    job.splitsResponses = flags.has("rows")
    job.templates = [submit.source.conversionOptions.template?.value, submit.request.overrides].compactMap { $0 }
    for task in job.templates {
      task["args"]?["headers"]?.forEachMember { name, value in
        // Record the headers that are filled in from a row's cells.
        if value.text.contains("{{") { job.cellHeaders.insert(name.string.lowercased()) }
      }
    }
    job.start = submit.request.startAt.map { (flags.text("at") ?? "", $0) }
    // The job keeps its state next to its output, unless that is a stream, such as a pipe.
    if let path = writesResults ? submit.output.path : flags.text("report"), path != "-",
      (try? FileStatus(at: path).isRegular) != false
    {
      job.stateDirectory = path + ".ignareo"
    }
    try readEventFlags(flags)
    try RerunFlags.read(flags, into: &job)
  }

  /// Configures `crawl FILE`, in which each input row is a site to crawl.
  mutating func listSites() {
    submit.source.listSites()
    submit.output.hasSites = true
    job.listsSites = true
    job.keepsSiteCells = submit.output.keepsColumns
  }

  private mutating func use(_ cache: CacheFlags) {
    submit.source.override(CacheArgument.name, with: cache.argument)
    submit.output.hasChanges = true
    job.cacheMode = cache.isOffline ? .offline : .revalidating
    if cache.isOffline { submit.limit = nil }
  }

  private mutating func readEventFlags(_ flags: ScannedFlags) throws(UsageError) {
    guard flags.has("events") else {
      guard resumeDirectory != nil else { return }
      throw flags.error("resume", "needs --events; a job with --output FILE resumes when you repeat its command")
    }
    if submit.output.path != nil, job.stateDirectory == nil { throw flags.error("output", "must be a regular file") }
    if flags.text("resume") == "" { throw flags.error("resume", "needs the name of a directory") }
    if resumeDirectory != nil, let state = job.stateDirectory, Directory.exists(state) {
      throw flags.error(
        "resume", "would ignore the rows that \(Table.printable(state)) remembers; use --only-new instead")
    }
    job.emitsResults = true
    // Without an output file, the reading program gets the only copy of the results, so they include each response's
    // headers and body.
    job.showsResponses = submit.output.path == nil
    job.stateDirectory = resumeDirectory?.statePath ?? job.stateDirectory
  }

  /// The `--stop-after` value for a batch. It is off by default for a retry, because all its tasks have failed before,
  /// so consecutive 401 to 403 responses do not indicate bad credentials.
  func stopAfter(isRetry: Bool) -> Int { submit.options.stopAfter ?? (isRetry ? 0 : Self.defaultStopAfter) }
}
