/// Which of each other's words a coordinator and a node understand. Whoever hears more than it knows passes it over,
/// and whoever speaks to a lower version leaves out what that would refuse. Both sides of the first release say nothing
/// of a version: 1.
///
/// - 2: a node tells of tasks that it holds and has not begun, of its narrow places and repeatable types, and of a
///   newer epoch in a field of its own.
/// - 3: a node acknowledges each shard with a start report, and enforces limits under leases.
/// - 4: a node fills in secrets, and knows `start_at`, `wait_until`, `auth.oauth2` and `save`.
/// - 5: a node keeps claims, and knows a coordinator's process by its token.
/// - 6: a node knows CSS selectors, the flow steps for branches, loops and links, crawls and pagination. A coordinator
///   takes the tasks that a result adds.
/// - 7: a node combines `save` with `extract`, `next` and flows, knows a flow's `overrides`, skips action links, and
///   reports warnings. It uploads stored files, and knows `save.sha256`, `save.job`, OAuth 2 `params`, `next.total`,
///   a negated `next.while` and `|raw`.
/// - 8: a node knows `ignore_checks`, `ok_if`, and `html` in `want`.
/// - 9: a node knows the second revision of the crawl rules, with `include` and `list_links`. A coordinator takes
///   `context_members`.
/// - 10: a node knows `each`, `follow`, `:contains()`, `::own-text`, `::html` and `::url()`.
/// - 11: a node knows `cookies`, and keeps those of a listing.
/// - 12: a node knows `save.shared_names`.
/// - 13: a node knows `markdown` and `::markdown`.
/// - 14: a node reads `ShardVariant`s. No task needs that.
/// - 15: a node knows `::json()`.
/// - 16: a node knows `cache`.
/// - 17: a node knows `crawl.check_links`. A coordinator drops the null members of an added task's limit.
/// - 18: a node knows `crawl.separate_sites` and `crawl.max_pages_per_site`. A coordinator enforces a `SiteQuota`.
package enum MessageVersion {
  package static let current = 18
  /// The first version that crawls a file of sites, and limits the pages of each.
  package static let sites = 18
  /// The first version that checks links.
  package static let linkChecks = 17
  /// The first version with the response cache.
  package static let cache = 16
  /// The first version with `::json()`.
  package static let embeddedJSON = 15
  /// The first version with templates in shards.
  package static let templates = 14
  /// The first version that writes Markdown.
  package static let markdown = 13
  /// The first version that keeps the names of downloads distinct across stores.
  package static let sharedNames = 12
  /// The first version with logins.
  package static let cookies = 11
  /// The first version with items.
  package static let items = 10
  /// The first version with the second revision of the crawl rules.
  package static let crawlRevision = 9
  /// The first version with named checks.
  package static let checks = 8
  /// The first version with the fetch pipeline.
  package static let pipeline = 7
  /// The first version with CSS selectors, with branches, loops and links in flows, and with `TaskAdditions`.
  package static let scraping = 6
  /// The first version with `/claims`.
  package static let claims = 5
  /// The first version with secrets, start times, OAuth 2 and stores.
  package static let jobs = 4
  /// The first version with start reports and leases.
  package static let leases = 3
  /// The parameter and the member under which it is told.
  package static let name = "messages"

  /// By version, the features that a task cannot use on an older node, as users know them.
  package static let features: KeyValuePairs = [
    leases: "adaptive limits",
    jobs: "secrets, start times, OAuth 2 or save",
    scraping: "CSS selectors, or branches, loops and links in flows",
    pipeline: "uploads, checksums, OAuth 2 params, next.total, a negated next.while, "
      + "logged-in crawls, request flags for flows, or save with extract, next or a flow",
    checks: "ignore_checks (--ignore-check) or ok_if (--ok-if)",
    crawlRevision: "--include, --skipped, or the rules of a crawl that a newer node has begun",
    items: "--each, --follow, :contains(), ::own-text, ::html or ::url()",
    cookies: "--login, or the cookies of a listing that a newer node has begun",
    sharedNames: "distinct paths for downloads of the same name",
    markdown: "--markdown or ::markdown",
    embeddedJSON: "::json()",
    cache: "--cache",
    linkChecks: "--check-links",
    sites: "crawl FILE or --max-pages-per-site",
  ]

  /// Whether a node of this version lacks any of the `features`.
  package static func isOutdated(_ version: Int) -> Bool { features.contains { $0.key > version } }

  package static func features(after version: Int) -> [String] { features.filter { $0.key > version }.map(\.value) }
}
