import Crawl
import HTML
import JSON
import Messages
import Testing

/// Simulates a crawl in memory. The site is a function from a path to a response. The only batch behavior that is
/// modeled is deduplication: the batch accepts one task for each `once` key (a hash of the normalized URL).
struct ModelCrawl {
  enum Response {
    case links([String])
    case html(String)
    case redirect(String)
    /// A page in a crawl whose `follow` argument selects only the link to the next page. `others` are the page's
    /// remaining links, and `itemsHash` is a hash of the items extracted from the page.
    case listing(next: String?, others: [String] = [], itemsHash: UInt64?)
  }

  static let origin = "http://a.example"
  var options = CrawlOptions()
  var sites = [CrawlSite(origin: origin, isStart: true)]
  var revision = CrawlRevision.second
  /// The batch's rate limit, in requests per second.
  var rate: Double?
  var masks: [SecretMask] = []
  /// The JSON of each added task, in order. It holds only the fields that differ from the parent task.
  private(set) var tasks: [JSONValue] = []
  private(set) var skipped: [SkipReason: Int] = [:]
  private(set) var warnings: [String] = []

  var paths: [String] { tasks.map { String(($0["id"]?.string ?? "").trimmingPrefix(Self.origin)) } }

  init() { options.within = [CrawlURL(Self.origin)].compactMap { $0 } }

  mutating func run(from path: String = "/", _ site: (String) -> Response) throws {
    let pace = CrawlPlan.RequestLimit(TaskLimit(ratePerSecond: rate), hasCustomKey: false)
    let original = CrawlPlan(id: 7, options: options, sites: sites, requestLimit: pace, year: 2026, revision: revision)
    let plan = try #require(CrawlPlan(json: original.json))
    var taken = Set<OnceKey>()
    var reasons = [OnceKey: SkipReason]()
    var added = [JSONValue]()
    var merges = [String]()
    // The keys of the tasks that a node has received.
    var received = Set<OnceKey>()
    /// Follows a page's links. Also checks that omitting links whose tasks a node has already received does not change
    /// which tasks the batch accepts or which skipped URLs it counts.
    func follow(_ html: String, _ filter: inout LinkFilter) {
      var complete = filter
      complete.follow(PageLinks(Array(html.utf8)), isNofollow: false) { _ in false }
      filter.follow(PageLinks(Array(html.utf8)), isNofollow: false, isTaken: received.contains)
      func newEntries(_ found: CrawlChildren) -> ([JSONValue], [OnceKey]) {
        let tasks = found.tasks.filter { $0.once.map(taken.contains) == false }
        return (tasks.map(\.json), found.skipped.map(\.key).filter { !taken.contains($0) })
      }
      #expect(newEntries(filter.children) == newEntries(complete.children))
    }
    func commit(_ filter: LinkFilter) {
      for task in filter.children.tasks where task.once.map({ taken.insert($0).inserted }) == true {
        added.append(task.json)
      }
      for (key, reason) in filter.children.skipped { reasons[key] = reason }
      if let warning = filter.children.mergeWarning { merges.append(warning) }
    }
    let start = try #require(CrawlURL(Self.origin + path))
    var seed = LinkFilter(plan, at: start, step: nil, masks: masks, steps: .max)
    seed.start(at: start)
    commit(seed)
    var index = 0
    while index < added.count {
      defer { index += 1 }
      try #require(index < 20_000, "the crawl does not end")
      let url = try #require(added[index]["args"]?["url"]?.string.flatMap { CrawlURL($0) })
      let step = try #require(added[index]["args"]?["crawl"].flatMap(CrawlStep.init))
      if let key = step.onceKey(at: url) { received.insert(key) }
      guard step.kind != .external else { continue }
      var filter = LinkFilter(plan, at: url, step: step, masks: masks, steps: .max)
      switch site(String(url.text.trimmingPrefix(Self.origin))) {
      case .html(let text): follow(text, &filter)
      case .links(let links): follow(links.map { "<a href='\($0)'>" }.joined(), &filter)
      case .listing(let next, let others, let itemsHash):
        let selected = next.map { [PageLinks.Link(href: $0, isNofollow: false)] } ?? []
        let page = PageLinks(Array((others + selected.map(\.href)).map { "<a href='\($0)'>" }.joined().utf8))
        let selection = LinkSelection(links: selected, itemsHash: itemsHash)
        filter.follow(page, only: selection, isNofollow: false, isTaken: received.contains)
      case .redirect(let path): filter.redirect(to: try #require(CrawlURL(Self.origin + path)))
      }
      commit(filter)
    }
    tasks = added
    warnings = merges
    for (key, reason) in reasons where !taken.contains(key) { skipped[reason, default: 0] += 1 }
  }
}
