/// The version of the protocol between a coordinator and a node.
///
/// A receiver ignores fields that it does not know, and a sender omits anything that an older peer would reject. The
/// first release sends no version, which means version 1.
///
/// The list below gives what each later version adds. A shard is a group of tasks sent to one node in one request, and
/// a flow is a multi-step task. Lowercase names in backticks are mostly task arguments or their syntax.
///
/// - 2: A node reports the tasks that it has accepted but not started, its concurrency limits per worker and per host,
///   and the task types that are safe to repeat. When it rejects a coordinator's stale epoch (generation number), it
///   reports the latest epoch in a header.
/// - 3: A node acknowledges each shard by reporting which tasks have started, and enforces rate limits under leases
///   (`LeaseMessage`).
/// - 4: A node substitutes secrets, and supports `start_at`, `wait_until`, `auth.oauth2` and `save`.
/// - 5: A node fences replaced coordinators (`ClaimTable`), and identifies a coordinator process by
///   `ShardSender.token`.
/// - 6: A node supports CSS selectors, crawls, pagination, and the flow steps for branches, loops and links. A
///   coordinator accepts the tasks that a result adds.
/// - 7: A node combines `save` with `extract`, `next` and flows, supports a flow's `overrides`, skips links that may
///   trigger an action such as logging out, and reports warnings. It uploads stored files, and supports `save.sha256`,
///   `save.job`, OAuth 2 `params`, `next.total`, a negated `next.while` and `|raw`.
/// - 8: A node supports `ignore_checks`, `ok_if`, and `html` in `want`.
/// - 9: A node supports the second revision of the crawl rules, with `include` and `list_links`. A coordinator accepts
///   `context_members` (see `TaskAdditions`).
/// - 10: A node supports `each`, `follow`, `:contains()`, `::own-text`, `::html` and `::url()`.
/// - 11: A node supports `cookies`, and keeps cookies across the pages of a paginated listing.
/// - 12: A node supports `save.shared_names`.
/// - 13: A node supports `markdown` and `::markdown`.
/// - 14: A node parses `ShardVariant` lines. They are only a compact encoding, so no task needs this version.
/// - 15: A node supports `::json()`.
/// - 16: A node supports `cache`.
/// - 17: A node supports `crawl.check_links`. A coordinator drops the null members of `limit` in a task that a result
///   adds.
/// - 18: A node supports `crawl.separate_sites` and `crawl.max_pages_per_site`. A coordinator enforces a `SiteQuota`.
package enum MessageVersion {
  package static let current = 18
  /// The first version that crawls a list of sites from a file, and limits the pages per site.
  package static let sites = 18
  /// The first version that checks links.
  package static let linkChecks = 17
  /// The first version with the response cache.
  package static let cache = 16
  /// The first version with `::json()`.
  package static let embeddedJSON = 15
  /// The first version that accepts tasks in a shard as variants of a template line (`ShardVariant`).
  package static let templates = 14
  /// The first version that converts pages to Markdown.
  package static let markdown = 13
  /// The first version with `save.shared_names`, which gives distinct paths to downloads of the same name.
  package static let sharedNames = 12
  /// The first version with `cookies`, which logins require.
  package static let cookies = 11
  /// The first version that extracts repeated items from a page, such as the products in a list, with `each` and
  /// `follow`.
  package static let items = 10
  /// The first version with the second revision of the crawl rules, which adds `include` and `list_links`.
  package static let crawlRevision = 9
  /// The first version whose sanity checks can be ignored by name (`ignore_checks`).
  package static let checks = 8
  /// The first version that combines `save` with `extract`, `next` and flows, and that uploads stored files.
  package static let pipeline = 7
  /// The first version with CSS selectors, with branches, loops and links in flows, and with `TaskAdditions`.
  package static let scraping = 6
  /// The first version with `/claims`, by which a node fences replaced coordinators.
  package static let claims = 5
  /// The first version with secrets, start times, OAuth 2 and `save`.
  package static let jobs = 4
  /// The first version that reports when it starts a shard's tasks, and enforces rate limits under leases. A lease
  /// gives one node at a time the right to start the tasks that share a limit.
  package static let leases = 3
  /// The name of the query parameter and the JSON member that carry the version.
  package static let name = "messages"

  /// User-facing descriptions of the task features that each version introduced. A task that uses a feature cannot run
  /// on a node with an earlier version.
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
