package import JSON
import Messages

/// The facts that one task contributes to a link check. `LinkJudge` joins those of all tasks.
package struct LinkEvidence: Equatable, Sendable {
  /// Why a page may have more ids than were found.
  package enum Doubt: String, Sendable { case truncated, scripts, forwarding }

  /// A page's lists are long, and each of the two passes over it needs only one.
  package enum Reading: Sendable { case target, links }

  /// The last member of a value. No extracted field can have a dot in its name.
  package static let field = "crawl.links"

  /// The absolute URL that `links` are relative to.
  package private(set) var base: String?
  /// As written, each spelling once.
  package private(set) var links: [String] = []
  /// Set if `links` lacks this one and the later ones.
  private(set) var firstOmittedLink: String?
  /// Nil unless the response is HTML, and was read.
  package private(set) var ids: [String]?
  package var doubt: Doubt?
  /// A `LinkReport` of the URLs that the task has not offered to the batch.
  package var skipped: JSONValue?
  /// Why another site has not shown whether the task's URL exists.
  package var obstacle: String?
  /// For a redirect of another site. A browser would return the cookie, and so may leave a loop.
  package var setsCookie = false
  /// For a redirect whose target has a fragment, which replaces that of a link.
  package var replacesFragment = false

  package init() {}

  package init(json: JSONValue, reading: Reading) {
    func texts(_ list: JSONValue) -> [String] { list.elements?.compactMap(\.string) ?? [] }
    json.forEachMember { key, value in
      switch key {
      case "base": base = value.string
      case "links" where reading == .links: links = texts(value)
      case "ids" where reading == .target: ids = texts(value)
      case "omitted": firstOmittedLink = value.string
      case "doubt": doubt = value.string.flatMap(Doubt.init)
      case "skipped": skipped = value
      case "obstacle": obstacle = value.string
      case "cookie": setsCookie = true
      case "fragment": replacesFragment = true
      default: break
      }
    }
  }

  package var json: JSONValue {
    .object { object in
      object.member("base", ifPresent: base)
      if !links.isEmpty || firstOmittedLink != nil { object.member("links", links) }
      object.member("omitted", ifPresent: firstOmittedLink)
      if let ids { object.member("ids", ids) }
      object.member("doubt", ifPresent: doubt?.rawValue)
      object.member("skipped", ifPresent: skipped)
      object.member("obstacle", ifPresent: obstacle)
      if setsCookie { object.member("cookie", true) }
      if replacesFragment { object.member("fragment", true) }
    }
  }

  package mutating func setLinks(_ all: [String], base: String?) {
    // By bytes, because equal strings may differ in their Unicode form, which a server does not ignore.
    var seen = Set<OnceKey>(minimumCapacity: min(all.count, 1_024))
    let distinct = all.filter { seen.insert(OnceKey($0.utf8)).inserted }
    links = Self.fitting(distinct)
    self.base = base
    firstOmittedLink = distinct.dropFirst(links.count).first.map { String($0.prefix(CrawlLimits.urlBytes)) }
  }

  package mutating func setIDs(_ all: [String]) {
    ids = Self.fitting(all)
    if ids?.count != all.count { doubt = .truncated }
  }

  /// By `CrawlURL.exactKey`.
  var skipReasons: [OnceKey: SkipReason] {
    var reasons: [OnceKey: SkipReason] = [:]
    skipped?.forEachMember { group, urls in
      guard let reason = SkipReason(rawValue: group.string) else { return }
      // Parsing spells the mask of a secret as it does in a link.
      urls.forEachElement { if let url = $0.string.flatMap({ CrawlURL($0) }) { reasons[url.exactKey] = reason } }
    }
    return reasons
  }

  private static func fitting(_ texts: [String]) -> [String] {
    var bytesLeft = CrawlLimits.evidenceBytes
    return Array(
      texts.prefix {
        bytesLeft -= $0.utf8.count + 3
        return bytesLeft >= 0
      })
  }
}
