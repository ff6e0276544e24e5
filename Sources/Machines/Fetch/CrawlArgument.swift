package import Crawl
import HTTP
import JSON
import Messages
import Pattern

/// The argument `crawl` of `http`.
package enum CrawlArgument: Sendable {
  /// The task that the user submits. It reads robots.txt, and adds the start URLs as child tasks.
  indirect case seed(Seed)
  /// A child task that the crawl has added, such as a page.
  indirect case step(CrawlStep, CrawlURL)

  package struct Seed: Sendable {
    /// Identifies the crawl.
    package fileprivate(set) var id: Int
    package var startURLs: [CrawlURL]
    package var options = CrawlOptions()

    /// The origins in the crawl's scope, beginning with those of the start URLs.
    package var origins: [String] {
      var seen: Set<String> = []
      return (startURLs + options.within).map(\.origin).filter { seen.insert($0).inserted }
    }
  }

  /// The crawler's name in robots.txt.
  package static let agent = "ignareo"
  package static let userAgent = "\(agent)/\(Release.version) (crawler)"
  /// The members that a crawl adds to a result's value.
  package static let fieldNames = ["content_type", "location", "truncated", "crawl"]
  /// The argument's JSON Schema. It accepts a seed's object of options, and the array that encodes a step.
  static let schema =
    #"{"type":["object","array","null"],"additionalProperties":false,"properties":{"more_urls":\#(texts),"#
    + #""within":\#(texts),"exclude":\#(texts),"include":\#(texts),"#
    + #""depth":{"type":["integer","null"],"minimum":0},"#
    + #""max_pages":{"type":["integer","null"],"minimum":1,"default":\#(CrawlLimits.defaultPages)},"#
    + #""max_pages_per_site":{"type":["integer","null"],"minimum":1},"separate_sites":\#(toggle),"#
    + #""sitemap":\#(toggle),"check_external":\#(toggle),"ignore_robots":\#(toggle),"#
    + #""follow_actions":\#(toggle),"list_links":\#(toggle),"check_links":\#(toggle)},"#
    + #""minItems":2,"maxItems":\#(CrawlStep.elementLimit),"items":{"type":["string","integer","object"]}}"#
  private static let texts = #"{"type":["array","null"],"items":{"type":"string"}}"#
  private static let toggle = #"{"type":["boolean","null"]}"#
  private static let names = [
    "more_urls", "within", "exclude", "depth", "max_pages", "sitemap", "check_external", "ignore_robots",
    "follow_actions", "include", "list_links", "check_links", "max_pages_per_site", "separate_sites",
  ]
  private static let formatError = "must be an object of options, such as {} or {\"depth\":2}"

  init(_ argument: Argument, url: Argument) throws(ArgumentError) {
    let start = try Self.url(url)
    if argument.value.kind == .array, let step = CrawlStep(json: argument.value) {
      self = .step(step, start)
      return
    }
    guard argument.value.kind == .object else { throw argument.invalid(Self.formatError) }
    // The crawl's id is the top 24 bits of a hash of its URL and options.
    var seed = Seed(id: Int(OnceKey(url.value.bytes + argument.value.bytes).hash >> 40), startURLs: [start])
    var prefixes: [Argument] = []
    var maxPages: Int?
    // Null means the default, but an unknown name is an error even if its value is null.
    for (name, member) in try argument.members() where !member.value.isNull || !Self.names.contains(name) {
      switch name {
      case "more_urls": seed.startURLs += try Self.list(member).map(Self.url)
      case "within": prefixes = try Self.list(member)
      case "exclude": seed.options.exclude = try Self.list(member).map(Self.pattern)
      case "include": seed.options.include = try Self.list(member).map(Self.pattern)
      case "list_links": seed.options.listsLinks = try member.bool()
      case "depth": seed.options.depth = try member.integer(in: 0...CrawlLimits.largestBound)
      case "max_pages": maxPages = try member.integer(in: 1...CrawlLimits.largestBound)
      case "max_pages_per_site": seed.options.maxPagesPerSite = try member.integer(in: 1...CrawlLimits.largestBound)
      case "separate_sites": seed.options.hasSeparateSites = try member.bool()
      case "sitemap": seed.options.readsSitemaps = try member.bool()
      case "check_external": seed.options.checksExternal = try member.bool()
      case "check_links": seed.options.checksLinks = try member.bool()
      case "ignore_robots": seed.options.ignoresRobots = try member.bool()
      case "follow_actions": seed.options.followsActions = try member.bool()
      default: throw member.unknown(among: Self.names)
      }
    }
    // With a limit per site, the total is not limited by default.
    seed.options.maxPages =
      maxPages ?? (seed.options.maxPagesPerSite == nil ? CrawlLimits.defaultPages : CrawlLimits.largestBound)
    if seed.options.hasSeparateSites {
      try Self.configureSeparateSites(&seed, within: prefixes, argument)
    } else {
      try Self.configureSharedScope(&seed, within: prefixes, argument)
    }
    self = .seed(seed)
  }

  /// Sets the scope of a crawl in which all start URLs share one scope.
  private static func configureSharedScope(_ seed: inout Seed, within prefixes: [Argument], _ argument: Argument)
    throws(ArgumentError)
  {
    let origins = seed.origins
    if origins.count <= CrawlLimits.origins { seed.options.within = try scope(prefixes, of: origins) }
    guard seed.origins.count <= CrawlLimits.origins, seed.options.within.count <= CrawlLimits.listed else {
      throw argument.invalid(
        "may span at most \(CrawlLimits.origins) origins and \(CrawlLimits.listed) prefixes; "
          + "for more sites, list them in a file: ignareo crawl FILE")
    }
  }

  /// Sets the scope of a crawl in which each row of the input file is a site of its own. The prefixes must be paths.
  private static func configureSeparateSites(_ seed: inout Seed, within prefixes: [Argument], _ argument: Argument)
    throws(ArgumentError)
  {
    guard seed.startURLs.count == 1, !seed.options.checksLinks else {
      throw argument.invalid("cannot have more_urls or check_links with separate_sites")
    }
    // With `separate_sites`, each input row has its own seed. A fixed id puts them all in one crawl, even after a rerun
    // has changed the options.
    seed.id = 0
    seed.options.paths = try prefixes.map { prefix throws(ArgumentError) in
      let path = try prefix.string()
      guard path.hasPrefix("/") else {
        throw prefix.invalid("must be a path such as /docs/, which applies to each site")
      }
      return path
    }
  }

  private static func list(_ argument: Argument) throws(ArgumentError) -> [Argument] {
    let elements = try argument.elements()
    guard elements.count <= CrawlLimits.listed else {
      throw argument.invalid("may have at most \(CrawlLimits.listed) entries")
    }
    return elements
  }

  private static func url(_ argument: Argument) throws(ArgumentError) -> CrawlURL {
    guard let parsed = ParsedURL(try argument.string()), let url = CrawlURL(parsed) else {
      throw argument.invalid("must be a URL such as https://host/path")
    }
    guard !parsed.hasCredentials else { throw argument.invalid("cannot have a password in a crawl; use auth") }
    return url
  }

  private static func pattern(_ argument: Argument) throws(ArgumentError) -> Pattern {
    let text = try argument.string()
    do { return try Pattern(text) } catch { throw argument.invalid("is not a valid regular expression: \(error)") }
  }

  /// Resolves the `within` prefixes to the URL prefixes that the crawl may read. A prefix that is only a path applies
  /// to each of `origins`. Without prefixes, the scope is all of `origins`.
  private static func scope(_ prefixes: [Argument], of origins: [String]) throws(ArgumentError) -> [CrawlURL] {
    var scope = prefixes.isEmpty ? origins.compactMap { CrawlURL($0) } : []
    for prefix in prefixes {
      let text = try prefix.string()
      let urls = (text.hasPrefix("/") ? origins.map { $0 + text } : [text]).compactMap { CrawlURL($0) }
      guard !urls.isEmpty else {
        throw prefix.invalid("must be a URL or path prefix, such as https://host/docs/ or /docs/")
      }
      scope += urls
    }
    return scope
  }
}
