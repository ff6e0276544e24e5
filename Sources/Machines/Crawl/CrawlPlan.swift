import HTTP
package import JSON
package import Messages
import Pattern

/// The options and sites that all tasks of a crawl share. The crawl's first task creates the plan, and the batch
/// carries it as its context (a JSON object that is sent with every shard).
///
/// An alias is another origin of a site, such as its `www` variant, to which a start URL redirects. With separate sites
/// (one for each input row), the context has no `sites`, and a node derives a plan for each row from it.
package final class CrawlPlan: Sendable {
  /// The rate and concurrency limit of the crawl's first task, which `Crawl-delay` may only tighten.
  package struct RequestLimit: Sendable {
    let limit: TaskLimit
    /// Whether the user has chosen the rate-limit key. By default, each host has its own limit.
    let hasCustomKey: Bool

    package init(_ limit: TaskLimit = TaskLimit(), hasCustomKey: Bool = false) {
      self.limit = limit
      self.hasCustomKey = hasCustomKey
    }
  }

  /// The name prefix of the context members for aliases that later tasks have found.
  private static let aliasPrefix = "alias "

  /// The name prefix of the context members for external sites whose links are no longer requested.
  private static let abandonedPrefix = "abandoned "

  /// Identifies the crawl. A batch has only one context, so a task must detect if the context belongs to another crawl.
  package let id: Int
  package let options: CrawlOptions
  package let sites: [CrawlSite]
  /// The URLs at which the redirects of start URLs set cookies.
  package let cookieSources: CookieSources
  /// The site of the input row that this plan was derived for. Nil in the batch's own plan.
  package let row: RowSite?
  let requestLimit: RequestLimit
  /// The year in which the crawl began. The detection of endless calendars compares dates in URLs with it.
  let year: Int
  /// The version of the crawl rules.
  let revision: CrawlRevision
  /// How many of `sites` are aliases.
  package let aliasCount: Int
  /// The external origins that a link check no longer requests, each with the reason, such as a 429 or repeated
  /// timeouts.
  package let abandonedOrigins: [String: String]
  /// The URL prefixes whose pages the crawl reads: the user's prefixes, and the same paths at the aliases of their
  /// origins.
  private let scope: [CrawlURL]

  package init(
    id: Int, options: CrawlOptions, sites: [CrawlSite], requestLimit: RequestLimit, year: Int, revision: CrawlRevision,
    cookieSources: CookieSources = CookieSources(), abandonedOrigins: [String: String] = [:], row: RowSite? = nil
  ) {
    self.row = row
    self.cookieSources = cookieSources
    self.abandonedOrigins = abandonedOrigins
    self.id = id
    self.options = options
    self.sites = sites
    self.requestLimit = requestLimit
    self.year = year
    self.revision = revision
    aliasCount = sites.count { $0.aliasOf != nil }
    scope = sites.reduce(into: options.within) { scope, site in
      guard let original = site.aliasOf else { return }
      scope += options.within.filter { $0.originBytes.elementsEqual(original) }
        .compactMap { ParsedURL(site.origin + $0.pathAndQuery).flatMap { CrawlURL($0) } }
    }
  }

  /// Returns nil if the context does not describe a crawl.
  package convenience init?(json: JSONValue) {
    let fields = json.fields
    guard let id = fields["crawl"]?.int, let year = fields["year"]?.int, (0...9_999).contains(year),
      var sites = fields["sites"]?.elements, let revision = CrawlRevision(stored: fields["revision"]?.int ?? 1)
    else { return nil }
    var abandoned: [String: String] = [:]
    json.forEachMember { key, value in
      let name = key.string
      if name.hasPrefix(Self.aliasPrefix) { sites.append(value) }
      if name.hasPrefix(Self.abandonedPrefix) {
        abandoned[String(name.trimmingPrefix(Self.abandonedPrefix))] = value.string
      }
    }
    func patterns(_ name: String) -> [Pattern] {
      (fields[name]?.elements ?? []).compactMap { $0.string.flatMap { try? Pattern($0) } }
    }
    var options = CrawlOptions()
    let prefixes = (fields["within"]?.elements ?? []).compactMap(\.string)
    options.hasSeparateSites = fields["separate_sites"]?.bool == true
    if options.hasSeparateSites {
      options.paths = prefixes
    } else {
      options.within = prefixes.compactMap { CrawlURL($0) }
    }
    options.maxPagesPerSite = fields["max_pages_per_site"]?.int.map { min(max(1, $0), CrawlLimits.largestBound) }
    options.exclude = patterns("exclude")
    options.include = patterns("include")
    options.readsSitemaps = fields["sitemap"]?.bool == true
    options.listsLinks = fields["list_links"]?.bool == true
    options.depth = fields["depth"]?.int
    options.maxPages = fields["max_pages"]?.int ?? options.maxPages
    options.checksExternal = fields["check_external"]?.bool == true
    options.checksLinks = fields["check_links"]?.bool == true
    options.preview = fields["preview"].flatMap(SitePreview.init(json:))
    options.ignoresRobots = fields["ignore_robots"]?.bool == true
    options.followsActions = fields["follow_actions"]?.bool
    options.isAmended = fields["amended"]?.bool == true
    options.hasLogin = fields["login"]?.bool == true
    let limit = fields["limit"].flatMap { try? TaskLimit(json: $0) }
    let pace = RequestLimit(
      limit ?? TaskLimit(ratePerSecond: fields["rate_per_s"]?.double), hasCustomKey: fields["custom_key"]?.bool == true)
    self.init(
      id: id, options: options, sites: sites.map(CrawlSite.init), requestLimit: pace, year: year, revision: revision,
      cookieSources: CookieSources(context: json), abandonedOrigins: abandoned)
  }

  package var json: JSONValue {
    .object { plan in
      plan.member("crawl", id)
      plan.member("year", year)
      plan.member("revision", revision.rawValue)
      plan.member("within", options.paths + options.within.map(\.text))
      if options.hasSeparateSites { plan.member("separate_sites", true) }
      plan.member("exclude", options.exclude.map(\.text))
      plan.member("include", options.include.map(\.text))
      plan.member("sitemap", options.readsSitemaps)
      plan.member("list_links", options.listsLinks)
      plan.member("depth", ifPresent: options.depth)
      plan.member("max_pages", options.maxPages)
      plan.member("max_pages_per_site", ifPresent: options.maxPagesPerSite)
      if options.checksLinks { plan.member("check_links", true) }
      plan.member("preview", ifPresent: options.preview?.json)
      plan.member("check_external", options.checksExternal)
      plan.member("ignore_robots", options.ignoresRobots)
      if let follows = options.followsActions { plan.member("follow_actions", follows) }
      if options.hasLogin { plan.member("login", true) }
      if options.isAmended { plan.member("amended", true) }
      plan.member("rate_per_s", ifPresent: requestLimit.limit.ratePerSecond)
      if options.checksLinks, requestLimit.limit != TaskLimit() {
        plan.object("limit") { requestLimit.limit.write(into: &$0) }
      }
      plan.member("custom_key", requestLimit.hasCustomKey)
      plan.array("sites") { list in for site in sites { site.write(into: &list) } }
    }
  }

  /// The plan for one row of a crawl with separate sites.
  ///
  /// - Parameter sites: the row's sites, with their robots.txt rules.
  package func derived(for row: RowSite, sites: [CrawlSite]) -> CrawlPlan {
    var options = options
    let origin = sites.first?.name ?? ""
    options.within = (options.paths.isEmpty ? ["/"] : options.paths).compactMap { CrawlURL(origin + $0) }
    options.followsActions = row.followsActions
    return CrawlPlan(
      id: id, options: options, sites: sites, requestLimit: requestLimit, year: year, revision: revision,
      cookieSources: CookieSources(context: row.json), row: row)
  }

  /// Whether both plans have the same options and request limit, ignoring whether a rerun has amended them.
  package func hasSameOptions(as other: CrawlPlan) -> Bool {
    func encodedOptions(_ plan: CrawlPlan) -> ArraySlice<UInt8> {
      var options = plan.options
      options.isAmended = false
      return CrawlPlan(id: 0, options: options, sites: [], requestLimit: plan.requestLimit, year: 0, revision: revision)
        .json.bytes
    }
    return encodedOptions(self) == encodedOptions(other)
  }

  /// Whether a page's links can neither become tasks nor be reported, because the crawl's only site has no quota left.
  /// `step.exhaustedQuota` is the value of `max_pages_per_site` that was used up, which a rerun may have raised since.
  package func ignoresLinks(of step: CrawlStep) -> Bool {
    guard let quota = options.maxPagesPerSite, quota <= step.exhaustedQuota else { return false }
    // With several sites, a link may still lead to a site that has quota left.
    return !options.listsLinks && !options.checksExternal && !options.checksLinks
      && sites.allSatisfy { $0.key == sites[0].key }
  }

  package func site(of url: CrawlURL) -> CrawlSite? { siteIndex(of: url).map { sites[$0] } }

  /// Whether a request to the URL carries credentials. Headers go only to the origins of the start URLs, whereas a
  /// login's cookies may go to any of the crawl's sites.
  package func sendsCredentials(to url: CrawlURL) -> Bool {
    site(of: url).map { $0.isStart || options.hasLogin } ?? false
  }

  func siteIndex(of url: CrawlURL) -> Int? {
    let origin = url.originBytes
    return sites.indices.first { sites[$0].origin.elementsEqual(origin) }
  }

  package func isInScope(_ url: CrawlURL) -> Bool { scope.contains(where: url.hasPrefix) }

  /// Whether this is a link check (a crawl that looks for dead links) and the URL is outside the crawl's origins.
  package func isAtOtherSite(_ url: CrawlURL) -> Bool { options.checksLinks && siteIndex(of: url) == nil }

  /// Whether a public page's links to other sites may not lead to private addresses (SSRF protection). For
  /// compatibility with earlier releases, this is off in a crawl that has `checksExternal` without separate sites or
  /// `checksLinks`.
  package var guardsAddresses: Bool { options.checksLinks || options.checksExternal && options.hasSeparateSites }

  /// Whether a link outside the scope is requested.
  func checks(external url: CrawlURL) -> Bool {
    options.checksExternal || options.checksLinks && siteIndex(of: url) != nil
  }

  /// Returns a new alias if the URL's origin is not in the plan but is a variant of one of its sites. The plan must
  /// gain that alias if a start URL redirects there.
  package func unknownAlias(at url: CrawlURL) -> CrawlSite? {
    guard revision != .first, siteIndex(of: url) == nil else { return nil }
    return sites.lazy.compactMap { $0.alias(at: url) }.first
  }

  package func adding(_ alias: CrawlSite) -> CrawlPlan {
    CrawlPlan(
      id: id, options: options, sites: sites + [alias], requestLimit: requestLimit, year: year, revision: revision,
      cookieSources: cookieSources, abandonedOrigins: abandonedOrigins, row: row?.adding(alias))
  }

  /// The context member for an alias. Each has its own, because tasks may find several at once.
  package static func contextMembers(for alias: CrawlSite) -> JSONValue {
    .object { members in
      members.key(aliasPrefix + alias.name)
      alias.write(into: &members)
    }
  }

  /// Returns the context member that stops all nodes, and a resumed crawl, from requesting an origin. Returns nil if
  /// the context already has the maximum number of these, since each shard repeats the context.
  package func contextMembers(abandoning origin: String, because cause: String) -> JSONValue? {
    guard abandonedOrigins.count < CrawlLimits.abandonedOrigins else { return nil }
    return .object { $0.member(Self.abandonedPrefix + origin, cause) }
  }

  /// Re-evaluates a queued task, because a rerun may have changed the crawl's scope, depth and exclusions. Returns the
  /// kind of step that the task should run as, or nil if its URL is no longer allowed.
  ///
  /// - Parameter step: the task's crawl state.
  package func kind(of step: CrawlStep, at url: CrawlURL) -> CrawlStep.Kind? {
    guard options.isAmended, [.page, .external, .check, .probe].contains(step.kind) else { return step.kind }
    var steps = CrawlLimits.stepsPerURL
    guard step.depth <= options.depth ?? .max, !excludes(url, decoder: nil, steps: &steps) else { return nil }
    // A `probe` checks whether a page was removed, and a `check` requests a URL in the scope without reading it.
    if step.kind == .probe { return isInScope(url) ? .probe : nil }
    guard isInScope(url) else { return checks(external: url) ? .external : nil }
    return step.kind == .check ? .check : .page
  }

  /// Requests per second to one of `sites`, or to any other host; nil is no limit.
  func rate(atSite index: Int?) -> Double? {
    if index != nil, options.preview?.isDirectory == true { return nil }
    guard let delay = index.flatMap({ sites[$0].delay }) else { return requestLimit.limit.ratePerSecond }
    return min(1 / delay, requestLimit.limit.ratePerSecond ?? TaskLimit.rateRange.upperBound)
  }

  /// Why robots.txt forbids a start URL, if it does.
  package func robotsVerdict(on url: CrawlURL) -> SkipReason? {
    var steps = CrawlLimits.stepsPerURL
    return robotsVerdict(on: url, steps: &steps)
  }

  func robotsVerdict(on url: CrawlURL, steps: inout Int) -> SkipReason? {
    guard let index = siteIndex(of: url) else { return nil }
    guard sites[index].failure == nil else { return .robotsUnreachable }
    return sites[index].rules.allow(url, steps: &steps) ? nil : .robots
  }

  /// Whether the URL is excluded from the crawl. A URL that exhausts the work budget (`steps`) counts as excluded.
  func excludes(_ url: CrawlURL, decoder: CharsetDecoder?, steps: inout Int) -> Bool {
    if options.checksLinks, url.isCloudflarePath { return true }
    return url.matches(options.exclude, decoder: decoder, steps: &steps) ?? true
  }
}
