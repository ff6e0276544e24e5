import Coordinator
import Crawl
import Fetch
import Flags
import Ignareo
import JSON
import Job
import Messages
import Tables

extension AnyFlag {
  static let within = Flag(
    "within", .repeated("PREFIX"),
    "follow only URLs with this prefix: https://host/docs/ or /docs/ (default: each start URL's origin)", group: .scope,
    env: .read)
  static let follow = Flag(
    "follow", .repeated("SELECTOR"), "follow only the links that this CSS selector matches or contains: 'a.next'",
    group: .scope, rank: 1, env: .ignored)
  static let exclude = Flag(
    "exclude", .repeated("REGEX"), "skip URLs that match this regular expression, with or without their escapes",
    group: .scope, env: .read)
  static let include = Flag(
    "include", .repeated("REGEX"),
    "crawl matching URLs even if they look like a trap or a duplicate; the scope and robots.txt still apply",
    group: .scope, env: .read)
  static let skipped = Flag(
    "skipped", .value("FILE"), "list each skipped or merged URL with its reason and referrer, as .csv or .ndjson",
    group: .scope, env: .ignored)
  static let depth = Flag(
    "depth", .integer(in: 0...CrawlLimits.largestBound), "follow at most N links from a start URL", group: .scope,
    env: .read)
  static let maxURLs = Flag(
    "max-pages", .integer(in: 1...CrawlLimits.largestBound),
    "request at most N URLs (default \(Quantity.count(CrawlLimits.defaultPages)))", group: .scope, env: .read)
  static let maxPagesPerSite = Flag(
    "max-pages-per-site", .integer(in: 1...CrawlLimits.largestBound),
    "request at most N URLs of each site; --max-pages then has no default", group: .scope, env: .read)
  static let sitemap = Flag(
    "sitemap", .boolean, "also crawl the pages of the sitemaps that robots.txt names, or else of /sitemap.xml",
    group: .scope, env: .read)
  static let checkExternal = Flag(
    "check-external", .boolean, "request each link that leaves the scope once, with its redirects", group: .scope,
    env: .read)
  static let ignoreRobots = Flag(
    "ignore-robots", .boolean, "for your own site: ignore robots.txt, Crawl-delay and nofollow", group: .scope,
    env: .read)
  static let followActions = Flag(
    "follow-actions", .boolean, "with credentials: also follow links that may log out or DELETE DATA", group: .scope,
    env: .ignored)
  static let pageArg = Flag(
    "arg", .pairs, "an argument of each http task, such as verify_tls=false", group: .input, rank: 5, env: .read)
  static let keepSiteColumns = Flag(
    "keep-columns", .boolean, "with a FILE: put the cells of each page's row first", group: .output, rank: 3,
    env: .ignored)
}

/// Builds the plan of `ignareo crawl`: a job that starts with one task, or with one task for each row of a file of
/// sites. It builds these tasks from a template, which is a task with `{{placeholders}}`.
enum CrawlFlags {
  /// A placeholder for a row's URL, used to validate the other arguments.
  private static let exampleURL = "http://site.example/"

  private static let ownFlags: [AnyFlag] = [
    .within, .follow, .exclude, .include, .skipped, .depth, .maxURLs, .maxPagesPerSite, .sitemap, .checkExternal,
    .ignoreRobots, .followActions, .pageArg,
    .url.described(as: "with a FILE: each site's start URL, such as '{{Website}}'"), .keepSiteColumns, .checkLinks,
    .internalOnly, .publicURL, .excludeFragment, .report,
  ]
  static let flags = ownFlags + ClusterClient.flags + SubmitPlan.pageFlags + RunPlan.jobFlags + SchedulePlan.flags

  static func plan(_ flags: ScannedFlags) throws -> RunPlan {
    try SchedulePlan.refuseConflicts(flags)
    let start = try CrawlStart(flags)
    let arguments = try self.arguments(flags, start)
    try check(start.isFile ? arguments.setting("url", to: nil) : arguments, url: start.urls.first ?? exampleURL, flags)
    try ReportFile.check(.skipped, in: flags)
    try LinkCheckFlags.check(flags, start)
    let writesResults = !LinkCheckFlags.replacesResults(flags)
    var plan = try RunPlan(flags, submit(flags, start, arguments, isJob: writesResults), writesResults: writesResults)
    if let preview = start.preview { plan.read(try site(preview, in: start.directory)) }
    plan.loginWarning = caution(for: plan, flags)
    guard !plan.submit.source.isDryRun else { return plan }
    plan.reporters.insert(try CrawlCoverage(flags, start), at: 0)
    plan.checksLinks = flags.has(.checkLinks)
    if plan.checksLinks { plan.reporters.append(try LinkAudit(flags, start)) }
    return plan
  }

  private static func site(_ preview: SitePreview, in path: String?) throws(Failure) -> CheckedSite {
    guard let path else { return CheckedSite(preview) }
    let name = "'\(Table.printable(path))'"
    let directory: SiteDirectory
    do { directory = try SiteDirectory(path, preview: preview) } catch {
      throw Failure("\(name) cannot be checked: \(Table.printable("cannot \(error)"))")
    }
    guard directory.pageCount > 0 else {
      throw Failure(
        "\(name) has no .html file, so no link was checked; name the directory into which the site is built")
    }
    return CheckedSite(preview, directory: directory)
  }

  private static func submit(_ flags: ScannedFlags, _ start: CrawlStart, _ arguments: JSONValue, isJob: Bool)
    throws(UsageError) -> SubmitPlan
  {
    let request = try RequestFlags(flags, isEmbedded: RunPlan.isEmbedded(flags))
    let task = task(arguments, url: start.isFile ? nil : "{{url}}")
    let source = try SourcePlan(flags, from: start, task: task, request: request)
    // One site of a file must not stop the others, neither by being down nor by denying access.
    // A preview server seldom returns, and some look down because they drop the connection for a missing file.
    var limit = RunPlan.defaultLimit
    if start.isFile || start.preview != nil { limit.outageTimeout = CrawlLimits.longestWaitForSite }
    var submit = try SubmitPlan(flags, request, source, isJob: isJob, defaultLimit: limit)
    if start.isFile { submit.options.stopAfter = submit.options.stopAfter ?? 0 }
    if !submit.detach { submit.summaryBy = submit.summaryBy ?? "value.status" }
    submit.output.isCrawl = true
    submit.output.hasSites = start.isFile
    if !flags.has(.columns), !flags.has(.each), submit.output.format != .lines {
      try submit.output.select(columns: columns(flags, arguments, submit.output), flags)
    }
    return submit
  }

  /// Returns the warning to show before a crawl with credentials starts; nil if the crawl has none.
  private static func caution(for plan: RunPlan, _ flags: ScannedFlags) -> String? {
    // Credentials can come from the task template, or from request flags that override it.
    let layers = [plan.submit.source.conversionOptions.template?.task, plan.submit.request.overrides]
    guard layers.contains(where: { $0?["args"].map(CrawlCredentials.arePresent) == true }) else { return nil }
    let sites =
      plan.submit.output.hasSites ? "credentials and headers go to every site of the file, also over http; " : ""
    let actions =
      flags.has(.followActions)
      ? "with --follow-actions, this crawl can log out, and change or delete data"
      : "this crawl has credentials, so it skips links that look like actions (logout, delete, nonces). "
        + "That rule is a heuristic: prefer a read-only account, and --exclude admin pages"
    return sites + actions
  }

  /// Builds the `http` arguments of the crawl's initial tasks. They include `url` only in a crawl of a file of sites,
  /// where `--url` or `--arg` can say which column holds each site's URL.
  private static func arguments(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) -> JSONValue {
    let credentials = start.credentials
    let userArguments = try flags[.pageArg]
    // `--arg` must not set an argument that the start URLs or other flags already determine.
    let reservedNames =
      ["crawl"] + (start.isFile ? [] : ["url"]) + (flags.has(.follow) ? ["follow"] : [])
      + (credentials == nil ? [] : ["auth"])
    if let name = userArguments.map(\.key).first(where: reservedNames.contains) {
      throw flags.error(.pageArg, "\(name) is already set by the start URLs and the other flags")
    }
    let depth = try flags[.depth]
    let maxPages = try flags[.maxURLs]
    let maxPagesPerSite = try flags[.maxPagesPerSite]
    return .object { args in
      for (key, text) in userArguments { args.member(key, SourcePlan.httpArgument(key, text)) }
      if let credentials { args.object("auth") { $0.member("basic", credentials) } }
      if flags.has(.follow) { args.member("follow", flags.values(.follow)) }
      args.object("crawl") { crawl in
        if start.isFile { crawl.member("separate_sites", true) }
        if start.urls.count > 1 { crawl.member("more_urls", Array(start.urls.dropFirst())) }
        for flag in CrawlStart.scopeFlags where flags.has(flag) { crawl.member(flag.name, flags.values(flag)) }
        if flags.has(.skipped) { crawl.member("list_links", true) }
        crawl.member("depth", ifPresent: depth)
        crawl.member("max_pages", ifPresent: maxPages)
        crawl.member("max_pages_per_site", ifPresent: maxPagesPerSite)
        // `--check-links` implies `--check-external`, unless `--internal-only` is set.
        let checksExternal = flags.has(.checkLinks) ? !flags.has(.internalOnly) : flags.has(.checkExternal)
        for flag in [AnyFlag.sitemap, .checkExternal, .checkLinks, .ignoreRobots, .followActions]
        where flag === AnyFlag.checkExternal ? checksExternal : flags.has(flag) {
          crawl.member(flag.name.replacing("-", with: "_"), true)
        }
      }
    }
  }

  /// Builds the template of the crawl's initial tasks.
  ///
  /// - Parameter url: nil if the URLs come from the rows of a file.
  private static func task(_ arguments: JSONValue, url: String?, extract: JSONValue? = nil) -> JSONValue {
    .object { task in
      task.member("task", "http")
      task.member("id", ifPresent: url)
      task.object("meta") {
        $0.member("depth", 0)
        $0.member("referrer", JSONValue.null)
      }
      task.object("args") { args in
        args.member("url", ifPresent: url)
        extract?.forEachMember { args.member($0, $1) }
        arguments.forEachMember { args.member($0.string, $1) }
      }
    }
  }

  /// Validates a sample task before anything is sent, and attributes any error to the flag that caused it.
  private static func check(_ arguments: JSONValue, url: String, _ flags: ScannedFlags) throws(UsageError) {
    if let save = try SavePattern(flags, isEmbedded: !flags.has(.coordinator)), !save.isDirectory {
      throw flags.error(.save, "needs a directory in a crawl, such as site/")
    }
    let task = task(arguments, url: url, extract: try ExtractFlag.arguments(flags))
    guard let problem = TaskCheck.validationError(of: task.bytes).map(Table.printable) else { return }
    // `problem` starts with a JSON pointer to the invalid argument, such as `/args/crawl/exclude/0`. Map that pointer
    // back to a flag.
    for (flag, pointer) in CrawlStart.scopeFlags.map({ ($0, "/args/crawl/\($0.name)/") }) + [(.follow, "/args/follow/")]
    where flags.has(flag) && problem.hasPrefix(pointer) {
      // The remainder starts with the index of the invalid value among the flag's values.
      let remainder = problem.trimmingPrefix(pointer)
      let text = flags.values(flag)[Int(remainder.prefix(while: \.isNumber)) ?? 0]
      throw flags.error(flag, "'\(Table.printable(text))'\(remainder.drop(while: \.isNumber))")
    }
    if problem.hasPrefix("/args/crawl") { throw UsageError("the \(problem.trimmingPrefix("/args/"))") }
    throw problem.hasPrefix("/args/extract/")
      ? flags.error(.extract, String(problem.trimmingPrefix("/args/extract/")))
      : flags.error(.pageArg, String(problem.trimmingPrefix("/args/")))
  }

  /// Returns the default columns of table output. They are listed explicitly, because columns inferred from the first
  /// results could miss some fields.
  private static func columns(_ flags: ScannedFlags, _ arguments: JSONValue, _ output: OutputChoice) -> [String] {
    // A list's name ends in `[]`.
    let fields =
      output.extracted
      + (arguments["extract"]?.members ?? []).map { String($0.key.string.prefix { !"=[".contains($0) }) }
    // A saved page's text is in its file, and would make the table hard to open.
    let hasMarkdown = output.hasMarkdown || MarkdownArgument.isRequested(in: arguments)
    let content = flags.has(.save) ? ["path", "bytes", "sha256"] : hasMarkdown ? [MarkdownArgument.field] : []
    let change = flags.has(.cache) ? ["value.\(PageChange.field)"] : []
    let site = output.hasSites ? ["meta.site"] : []
    return ["id", "status", "value.status"] + change + site + ["meta.depth", "meta.referrer"]
      + (fields + content + ["content_type", "location"]).map { "value.\($0)" } + ["error.code", "error.message"]
  }
}
