/// What a robots.txt (RFC 9309) says to one crawler.
package struct RobotsFile: Sendable {
  package let rules: RobotsRules
  /// `Crawl-delay`, in seconds.
  package let delay: Double?
  /// The sitemap URLs as written, not resolved against the file's URL.
  package let sitemaps: [String]

  /// The groups of one agent, merged.
  private struct Group {
    let agent: String
    /// Whether the file has a group for this agent.
    var exists = false
    /// Whether the group that is being parsed names this agent.
    var isCurrent = false
    /// Whether a `Crawl-delay` line would apply to this agent, because the latest run of `User-agent` lines names it.
    var takesDelay = false
    var rules: [RobotsRules.Rule] = []
    var delay: Double?
  }

  /// - Parameters:
  ///   - agents: the crawler's names. The first that has a group applies, and otherwise `*`.
  ///   - isTruncated: the last line may be incomplete, which would widen its rule.
  package init(_ bytes: [UInt8], agents: [String], isTruncated: Bool = false) {
    var groups = (agents.map { $0.lowercased() }.filter { !$0.isEmpty } + ["*"]).map { Group(agent: $0) }
    var sitemaps = [String]()
    // Whether a rule, or a `Crawl-delay`, has appeared since the last `User-agent` line.
    var followsRule = false
    var followsDelay = false
    // Skips a UTF-8 byte order mark, even an incomplete one.
    let text = bytes.dropFirst(zip(bytes, [0xef, 0xbb, 0xbf]).prefix { $0 == $1 }.count)
    let lines = text.split(omittingEmptySubsequences: false) { $0 == 0x0a || $0 == 0x0d }
    for case let (name, value)? in lines.dropLast(isTruncated ? 1 : 0).lazy.map(Self.record) {
      switch name {
      case "user-agent", "useragent":
        let agent = Self.productToken(value)
        for index in groups.indices {
          if followsRule { groups[index].isCurrent = false }
          // `Crawl-delay` ends no group (section 2.2.4), yet its author means only the agents just before it.
          if followsRule || followsDelay { groups[index].takesDelay = false }
          guard groups[index].agent == agent else { continue }
          groups[index].exists = true
          groups[index].isCurrent = true
          groups[index].takesDelay = true
        }
        followsRule = false
        followsDelay = false
      case "allow", "disallow":
        followsRule = true
        guard !value.isEmpty else { continue }
        for index in groups.indices where groups[index].isCurrent {
          groups[index].rules.append(RobotsRules.Rule(value, allows: name == "allow"))
        }
      case "crawl-delay":
        followsDelay = true
        guard let seconds = Double(String(decoding: value, as: UTF8.self)), seconds > 0 else { continue }
        for index in groups.indices where groups[index].takesDelay {
          groups[index].delay = min(max(seconds, groups[index].delay ?? 0), CrawlLimits.crawlDelaySeconds)
        }
      case "sitemap" where !value.isEmpty && sitemaps.count < CrawlLimits.sitemapsPerOrigin:
        sitemaps.append(String(decoding: value, as: UTF8.self))
      default: break
      }
    }
    let group = groups.first(where: \.exists)
    rules = RobotsRules(group?.rules ?? [])
    delay = group?.delay
    self.sitemaps = sitemaps
  }

  /// The name at the start of a `User-Agent`, in lower case.
  package static func productToken(_ value: ArraySlice<UInt8>) -> String {
    if value.prefix(while: { !$0.isSpace }) == [.star] { return "*" }
    return value.prefix { $0.isLetter || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_") }.lowercased
  }

  /// Splits a line into its lowercased name and its value. The colon may be missing, as in `Disallow /private`.
  private static func record(_ line: ArraySlice<UInt8>) -> (name: String, value: ArraySlice<UInt8>)? {
    let line = line.prefix { $0 != UInt8(ascii: "#") }.drop { $0 == 0x20 || $0 == 0x09 }
    let name = line.prefix { $0 != .colon && !$0.isSpace }
    let rest = line[name.endIndex...].trimmed
    if rest.first == .colon { return (name.lowercased, rest.dropFirst().trimmed) }
    return rest.isEmpty || rest.contains(where: \.isSpace) ? nil : (name.lowercased, rest)
  }
}
