package import JSON
import Messages
import Pattern

/// What all tasks of a crawl share. Its first task makes it, and the batch carries it as its context.
package final class CrawlPlan: Sendable {
  /// The limit of the first task, which `Crawl-delay` may only tighten.
  package struct Pace: Sendable {
    let ratePerSecond: Double?
    let hasCustomKey: Bool

    package init(ratePerSecond: Double?, hasCustomKey: Bool) {
      (self.ratePerSecond, self.hasCustomKey) = (ratePerSecond, hasCustomKey)
    }
  }

  /// A batch has one context, so a task must notice if that is another crawl's.
  package let id: Int
  package let options: CrawlOptions
  package let sites: [CrawlSite]
  let pace: Pace
  /// In which it began.
  let year: Int

  package init(id: Int, options: CrawlOptions, sites: [CrawlSite], pace: Pace, year: Int) {
    (self.id, self.options, self.sites, self.pace, self.year) = (id, options, sites, pace, year)
  }

  /// Nil for the context of anything else.
  package convenience init?(json: JSONValue) {
    let fields = json.fields
    guard let id = fields["crawl"]?.int, let year = fields["year"]?.int, (0...9_999).contains(year),
      let sites = fields["sites"]?.elements
    else { return nil }
    var options = CrawlOptions()
    options.within = (fields["within"]?.elements ?? []).compactMap { $0.string.flatMap { CrawlURL($0) } }
    options.exclude = (fields["exclude"]?.elements ?? []).compactMap { $0.string.flatMap { try? Pattern($0) } }
    (options.depth, options.maxPages) = (fields["depth"]?.int, fields["max_pages"]?.int ?? options.maxPages)
    options.checksExternal = fields["check_external"]?.bool == true
    options.ignoresRobots = fields["ignore_robots"]?.bool == true
    options.followsActions = fields["follow_actions"]?.bool
    options.isAmended = fields["amended"]?.bool == true
    let pace = Pace(ratePerSecond: fields["rate_per_s"]?.double, hasCustomKey: fields["custom_key"]?.bool == true)
    self.init(id: id, options: options, sites: sites.map(CrawlSite.init), pace: pace, year: year)
  }

  package var json: JSONValue {
    .object { plan in
      plan.member("crawl", id)
      plan.member("year", year)
      plan.member("within", options.within.map(\.text))
      plan.member("exclude", options.exclude.map(\.text))
      plan.member("depth", ifPresent: options.depth)
      plan.member("max_pages", options.maxPages)
      plan.member("check_external", options.checksExternal)
      plan.member("ignore_robots", options.ignoresRobots)
      if let follows = options.followsActions { plan.member("follow_actions", follows) }
      if options.isAmended { plan.member("amended", true) }
      plan.member("rate_per_s", ifPresent: pace.ratePerSecond)
      plan.member("custom_key", pace.hasCustomKey)
      plan.array("sites") { list in for site in sites { site.write(into: &list) } }
    }
  }

  package func site(of url: CrawlURL) -> CrawlSite? { siteIndex(of: url).map { sites[$0] } }

  func siteIndex(of url: CrawlURL) -> Int? {
    let origin = url.originBytes
    return sites.indices.first { sites[$0].origin.elementsEqual(origin) }
  }

  func isInScope(_ url: CrawlURL) -> Bool { options.within.contains { url.bytes[...].hasPrefix($0.bytes) } }

  /// What a queued task is under the current filters; nil if they forbid its URL.
  package func kind(of step: CrawlStep, at url: CrawlURL) -> CrawlStep.Kind? {
    guard options.isAmended, step.kind == .page || step.kind == .external else { return step.kind }
    var steps = CrawlLimits.stepsPerURL
    guard step.depth <= options.depth ?? CrawlLimits.defaultDepth, !excludes(url, steps: &steps) else { return nil }
    return isInScope(url) ? .page : options.checksExternal ? .external : nil
  }

  /// Requests per second to one of `sites`, or to any other host; nil is no limit.
  func rate(atSite index: Int?) -> Double? {
    guard let delay = index.flatMap({ sites[$0].delay }) else { return pace.ratePerSecond }
    return min(1 / delay, pace.ratePerSecond ?? TaskLimit.rates.upperBound)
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

  /// A URL that exhausts the steps counts as excluded.
  func excludes(_ url: CrawlURL, steps: inout Int) -> Bool {
    let bytes = url.bytes
    for pattern in options.exclude {
      do {
        if try pattern.firstMatch(in: bytes.span, groups: 0, stepsLeft: &steps) != nil { return true }
      } catch { return true }
    }
    return false
  }
}
