import Crawl
import HTML
import JSON
import Messages

/// The feature that a node must support for an argument of `http`. It maps to a `MessageVersion`, the version of the
/// protocol between coordinator and node. The version often depends on the value, because newer releases accept more
/// forms of an argument.
enum NodeFeature: Sendable {
  /// Any value needs this `MessageVersion`. An older node rejects the argument even if it is null.
  case since(Int)
  /// The version depends on the value. In order, these cases stand for the arguments `auth`, `files`, `want`, `save`,
  /// `extract`, `each`, `crawl` and `next`.
  case oauth, storedParts, wantedHTML, downloads, selectors, items, crawls, paging

  /// The lowest `MessageVersion` for this value of the argument, where 1 means any node. Nothing is validated.
  func version(for value: JSONValue, in request: JSONValue) -> Int {
    switch self {
    case .since(let version): return version
    case .oauth: return value["oauth2"].map { $0["params"] == nil ? MessageVersion.jobs : MessageVersion.pipeline } ?? 1
    case .storedParts:
      return value.elements?.contains(where: UploadedFile.needsPipelineVersion) == true ? MessageVersion.pipeline : 1
    case .wantedHTML:
      var version = 1
      value.forEachElement { if $0.isString("html") { version = MessageVersion.checks } }
      return version
    case .downloads:
      if value[SaveArgument.sharedNamesKey] != nil { return MessageVersion.sharedNames }
      let isParsed = !value.isNull && (request["extract"]?.isNull == false || request["next"]?.isNull == false)
      let isBasic = !isParsed && (value["keep_body"] ?? value["sha256"] ?? value["job"]) == nil
      return isBasic ? MessageVersion.jobs : MessageVersion.pipeline
    case .selectors:
      var version = MessageVersion.scraping
      value.forEachMember { version = max(version, Self.version(forSelector: $1.string ?? "")) }
      return version
    case .items: return max(MessageVersion.items, Self.version(forSelector: value.string ?? ""))
    case .crawls: return Self.version(forCrawl: value, in: request)
    case .paging:
      if value["state"]?["cookies"] != nil { return MessageVersion.cookies }
      let isExtended = value["total"] != nil || value["while"]?.string?.hasPrefix("!") == true
      return isExtended ? MessageVersion.pipeline : MessageVersion.scraping
    }
  }

  static func version(forSelector text: String) -> Int {
    switch SelectorSyntax(of: text) {
    case .basic: MessageVersion.scraping
    case .extended: MessageVersion.items
    case .markdown: MessageVersion.markdown
    case .json: MessageVersion.embeddedJSON
    }
  }

  private static func version(forCrawl crawl: JSONValue, in request: JSONValue) -> Int {
    // A child task names the revision of the crawl rules with which its crawl began.
    if case let revision = CrawlStep.revision(of: crawl), revision != .first { return revision.messageVersion }
    if (crawl["separate_sites"] ?? crawl["max_pages_per_site"]) != nil { return MessageVersion.sites }
    if crawl["check_links"] != nil { return MessageVersion.linkChecks }
    if (crawl["include"] ?? crawl["list_links"]) != nil { return MessageVersion.crawlRevision }
    // An older node would follow action links, such as "delete" or "log out", with the user's credentials.
    let needsActionLinkCheck =
      crawl["follow_actions"] != nil || CrawlCredentials.arePresent(in: request) || Secrets.areUsed(in: request.bytes)
    return needsActionLinkCheck && !crawl.isNull ? MessageVersion.pipeline : MessageVersion.scraping
  }
}
