import JSON
package import Messages

/// The tasks that one task of a crawl adds, and the URLs that it skips.
package struct CrawlChildren: Sendable {
  package private(set) var tasks: [ChildTask] = []
  package private(set) var skipped: [(key: OnceKey, reason: SkipReason)] = []
  /// The first few of the skipped action links.
  private var actions: [String] = []
  private var actionCount = 0

  private let plan: CrawlPlan
  /// The children inherit the parent's limit.
  private let inheritedRate: Double?
  private var byteCount = 0

  /// - Parameter parent: nil for the crawl's first task.
  init(_ plan: CrawlPlan, parent: CrawlURL?) {
    (self.plan, inheritedRate) = (plan, plan.rate(atSite: parent.flatMap(plan.siteIndex)))
  }

  var isFull: Bool { tasks.count >= CrawlLimits.links || byteCount >= CrawlLimits.childBytes }

  mutating func skip(_ key: OnceKey, _ reason: SkipReason) {
    if skipped.count < TaskAdditions.countLimit - CrawlLimits.links { skipped.append((key, reason)) }
  }

  mutating func recordAction(_ url: CrawlURL) {
    actionCount += 1
    guard actions.count < CrawlLimits.namedActions, case let name = ActionLink.name(of: url) else { return }
    if !actions.contains(name) { actions.append(name) }
  }

  /// Nil if no action link was skipped.
  package var actionWarning: String? { actions.isEmpty ? nil : ActionLink.warning(count: actionCount, naming: actions) }

  /// - Parameter meta: nil keeps the parent's.
  mutating func add(_ url: CrawlURL, _ step: CrawlStep, once key: OnceKey, meta: JSONValue?) {
    guard !isFull else { return skip(key, .tooManyLinks) }
    var buffer: [UInt8] = []
    buffer.reserveCapacity(2 * url.bytes.count + (meta?.bytes.count ?? 0) + 96)
    var writer = JSONWriter(appendingTo: buffer)
    let (text, rate) = (url.text, plan.rate(atSite: plan.siteIndex(of: url)))
    writer.object { task in
      task.member("id", text)
      if let meta { task.member("meta", meta) }
      task.key("args")
      task.object { args in
        args.member("url", text)
        args.key("crawl")
        step.write(into: &args)
      }
      guard rate != inheritedRate else { return }
      if !plan.pace.hasCustomKey { task.member("key", "@host") }
      // An inherited member can be replaced, but not removed.
      task.object("limit") { $0.member("rate_per_s", rate ?? TaskLimit.rates.upperBound) }
    }
    byteCount += writer.bytes.count
    let quota = step.kind == .sitemap ? nil : plan.options.maxPages
    tasks.append(ChildTask(.again(JSONValue(trusted: writer.bytes[...])), once: key, quota: quota))
  }

  static func meta(depth: Int, referrer: CrawlURL?) -> JSONValue {
    .object(capacity: 32 + (referrer?.bytes.count ?? 0)) {
      $0.member("depth", depth)
      $0.member("referrer", referrer.map { JSONValue.string($0.text) } ?? .null)
    }
  }
}
