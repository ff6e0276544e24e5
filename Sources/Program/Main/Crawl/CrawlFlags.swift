import Crawl
import Fetch
import Flags
import JSON
import Job
import Tables

/// Defines the flags of `ignareo crawl`, and translates them into the flags of an equivalent `ignareo run`. That run
/// starts with one task, or with one task for each row of a file of sites. It builds these tasks from a template, which
/// is a task with `{{placeholders}}`.
enum CrawlFlags {
  private static let crawlOnlyFlags = [
    Flag(
      "within", .repeated("PREFIX"),
      "follow only URLs with this prefix: https://host/docs/ or /docs/ (default: each start URL's origin)"),
    Flag(
      "follow", .repeated("SELECTOR"), "follow only the links that this CSS selector matches or contains: 'a.next'",
      readsEnvironment: false),
    Flag("exclude", .repeated("REGEX"), "skip URLs that match this regular expression, with or without their escapes"),
    Flag(
      "include", .repeated("REGEX"),
      "crawl matching URLs even if they look like a trap or a duplicate; the scope and robots.txt still apply"),
    Flag(
      "skipped", .value("FILE"), "list each skipped or merged URL with its reason and referrer, as .csv or .ndjson",
      readsEnvironment: false),
    Flag("depth", .value("N"), "follow at most N links from a start URL"),
    Flag("max-pages", .value("N"), "request at most N URLs (default \(Quantity.count(CrawlLimits.defaultPages)))"),
    Flag("max-pages-per-site", .value("N"), "request at most N URLs of each site; --max-pages then has no default"),
    Flag("sitemap", .boolean, "also crawl the pages of the sitemaps that robots.txt names, or else of /sitemap.xml"),
    Flag("check-external", .boolean, "request each link that leaves the scope once, with its redirects"),
    Flag("ignore-robots", .boolean, "for your own site: ignore robots.txt, Crawl-delay and nofollow"),
    Flag(
      "follow-actions", .boolean, "with credentials: also follow links that may log out or DELETE DATA",
      readsEnvironment: false),
    Flag("arg", .repeated("K=V"), "an argument of each http task, such as verify_tls=false"),
    SourcePlan.urlFlag("with a FILE: each site's start URL, such as '{{Website}}'"),
    Flag("keep-columns", .boolean, "with a FILE: put the cells of each page's row first", readsEnvironment: false),
  ]

  /// The flags of `run` that `crawl` does not inherit, because they concern templates or requests other than page
  /// fetches.
  private static let excludedRunFlags = Set(
    CurlFlags.bodyNames + [
      "template", "task", "arg", "url", "method", "keep-columns", "open", "results-to", "rows", "next", "next-while",
      "max-pages",
      "next-total", "curl", "read-store", "sha256", "ok-if", "repeatable",
    ])
  /// A placeholder for a row's URL, used to validate the other arguments.
  private static let exampleURL = "http://site.example/"

  static let flags =
    crawlOnlyFlags + LinkCheckFlags.flags + RunPlan.flags.filter { !excludedRunFlags.contains($0.name) }

  /// Validates the flags of `crawl`, and returns the equivalent flags of `run`.
  static func forRun(_ flags: ScannedFlags, from start: CrawlStart) throws(UsageError) -> ScannedFlags {
    let arguments = try self.arguments(flags, start)
    var run = flags
    // Let the code of `run` read the flags that `crawl` lacks as unset.
    run.declareAbsent(RunPlan.flags)
    switch start {
    case .urls(let urls, _):
      try check(arguments, url: urls[0], flags)
      run.operands = [urls[0]]
      run.set("template", [task(arguments, url: "{{url}}").text])
      // Clear the file flags, which may be set in environment variables meant for `run`.
      for name in CrawlStart.fileFlags { run.set(name, []) }
    case .file:
      try check(arguments.setting("url", to: nil), url: exampleURL, flags)
      run.set("template", [task(arguments, url: nil).text])
      // Never stop early by default, because some sites denying access does not mean that the others will.
      if !run.has("stop-after") { run.set("stop-after", ["0"]) }
      // With automatic limits, cap the wait for a site that is down.
      // An unset `--limit` also counts, because the default is `auto`.
      if !run.has("outage-timeout"), run.text("limit")?.contains("auto") != false {
        run.set("outage-timeout", ["\(CrawlLimits.longestWaitForSite.components.seconds)"])
      }
    }
    try ReportFile.check("skipped", in: flags)
    try LinkCheckFlags.check(flags)
    // These flags are already part of the template.
    for name in ["arg", "url", "max-pages"] { run.set(name, []) }
    if !run.has("summary-by"), !run.has("detach") { run.set("summary-by", ["value.status"]) }
    if !run.has("columns"), !run.has("each"), try OutputChoice(run).format != .lines {
      run.set("columns", columns(flags, arguments, hasSites: start.isFile))
    }
    return run
  }

  /// Returns the warning to show before a crawl with credentials starts; nil if the crawl has none.
  static func caution(for plan: RunPlan, _ flags: ScannedFlags) -> String? {
    // Credentials can come from the task template, or from request flags that override it.
    let layers = [plan.submit.source.conversionOptions.template?.task, plan.submit.request.overrides]
    guard layers.contains(where: { $0?["args"].map(CrawlCredentials.arePresent) == true }) else { return nil }
    let sites =
      plan.submit.output.hasSites ? "credentials and headers go to every site of the file, also over http; " : ""
    let actions =
      flags.has("follow-actions")
      ? "with --follow-actions, this crawl can log out, and change or delete data"
      : "this crawl has credentials, so it skips links that look like actions (logout, delete, nonces). "
        + "That rule is a heuristic: prefer a read-only account, and --exclude admin pages"
    return sites + actions
  }

  /// Builds the `http` arguments of the crawl's initial tasks. They include `url` only in a crawl of a file of sites,
  /// where `--url` or `--arg` can say which column holds each site's URL.
  private static func arguments(_ flags: ScannedFlags, _ start: CrawlStart) throws(UsageError) -> JSONValue {
    let (urls, credentials): ([String], [String]?) =
      if case .urls(let urls, let credentials) = start { (urls, credentials) } else { ([], nil) }
    let userArguments = try flags.pairs("arg")
    // `--arg` must not set an argument that the start URLs or other flags already determine.
    let reservedNames =
      ["crawl"] + (start.isFile ? [] : ["url"]) + ["follow"].filter(flags.has) + (credentials == nil ? [] : ["auth"])
    if let name = userArguments.map(\.key).first(where: reservedNames.contains) {
      throw flags.error("arg", "\(name) is already set by the start URLs and the other flags")
    }
    let depth = try flags.integer("depth", in: 0...CrawlLimits.largestBound)
    let maxPages = try flags.integer("max-pages", in: 1...CrawlLimits.largestBound)
    let maxPagesPerSite = try flags.integer("max-pages-per-site", in: 1...CrawlLimits.largestBound)
    return .object { args in
      for (key, text) in userArguments { args.member(key, SourcePlan.httpArgument(key, text)) }
      if let credentials { args.object("auth") { $0.member("basic", credentials) } }
      if flags.has("follow") { args.member("follow", flags.values("follow")) }
      args.object("crawl") { crawl in
        if start.isFile { crawl.member("separate_sites", true) }
        if urls.count > 1 { crawl.member("more_urls", Array(urls.dropFirst())) }
        for name in ["within", "exclude", "include"] where flags.has(name) { crawl.member(name, flags.values(name)) }
        if flags.has("skipped") { crawl.member("list_links", true) }
        crawl.member("depth", ifPresent: depth)
        crawl.member("max_pages", ifPresent: maxPages)
        crawl.member("max_pages_per_site", ifPresent: maxPagesPerSite)
        // `--check-links` implies `--check-external`, unless `--internal-only` is set.
        let checksExternal = flags.has("check-links") ? !flags.has("internal-only") : flags.has("check-external")
        for name in ["sitemap", "check-external", "check-links", "ignore-robots", "follow-actions"]
        where name == "check-external" ? checksExternal : flags.has(name) {
          crawl.member(name.replacing("-", with: "_"), true)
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
    if let save = try SavePattern(flags, isEmbedded: !flags.has("coordinator")), !save.isDirectory {
      throw flags.error("save", "needs a directory in a crawl, such as site/")
    }
    let task = task(arguments, url: url, extract: try ExtractFlag.arguments(flags))
    guard let problem = TaskCheck.validationError(of: task.bytes).map(Table.printable) else { return }
    // `problem` starts with a JSON pointer to the invalid argument, such as `/args/crawl/exclude/0`. Map that pointer
    // back to a flag.
    for name in ["within", "exclude", "include", "follow"] where flags.has(name) {
      guard case let pointer = name == "follow" ? "/args/follow/" : "/args/crawl/\(name)/", problem.hasPrefix(pointer)
      else { continue }
      // The remainder starts with the index of the invalid value among the flag's values.
      let remainder = problem.trimmingPrefix(pointer)
      let text = flags.values(name)[Int(remainder.prefix(while: \.isNumber)) ?? 0]
      throw flags.error(name, "'\(Table.printable(text))'\(remainder.drop(while: \.isNumber))")
    }
    if problem.hasPrefix("/args/crawl") { throw UsageError("the \(problem.trimmingPrefix("/args/"))") }
    throw problem.hasPrefix("/args/extract/")
      ? flags.error("extract", String(problem.trimmingPrefix("/args/extract/")))
      : flags.error("arg", String(problem.trimmingPrefix("/args/")))
  }

  /// Returns the default columns of table output. They are listed explicitly, because columns inferred from the first
  /// results could miss some fields.
  private static func columns(_ flags: ScannedFlags, _ arguments: JSONValue, hasSites: Bool) -> [String] {
    let extracted = flags.values("extract") + (arguments["extract"]?.members ?? []).map(\.key.string)
    // A field's name ends at the first `=` or `[` of its `--extract` value.
    let fields = extracted.map { String($0.prefix { $0 != "=" && $0 != "[" }) }
    // A saved page's text is in its file, and would make the table hard to open.
    let hasMarkdown = ExtractFlag.wantsMarkdown(flags) || MarkdownArgument.isRequested(in: arguments)
    let content = flags.has("save") ? ["path", "bytes", "sha256"] : hasMarkdown ? [MarkdownArgument.field] : []
    let change = flags.has("cache") ? ["value.\(PageChange.field)"] : []
    return ["id", "status", "value.status"] + change + (hasSites ? ["meta.site"] : []) + [
      "meta.depth", "meta.referrer",
    ]
      + (fields + content + ["content_type", "location"]).map { "value.\($0)" } + ["error.code", "error.message"]
  }
}
