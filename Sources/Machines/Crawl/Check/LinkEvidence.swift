package import JSON
import Messages

/// The facts that one crawl task contributes to a link check (a search for dead links), such as its page's links and
/// element ids. `LinkJudge` combines the evidence of all tasks.
package struct LinkEvidence: Equatable, Sendable {
  /// Why a page may have more ids than were found: it was read only in part, scripts seem to build it, or it forwards
  /// to another page.
  package enum Incompleteness: String, Sendable { case truncated, scripts, forwarding }

  /// Which list to parse: the page's ids (`target`) or its `links`. The lists are long, and each of the two passes over
  /// the results needs only one.
  package enum Reading: Sendable { case target, links }

  /// The name of the last member of the task's result value. It cannot collide with an extracted field, whose name
  /// cannot contain a dot.
  package static let field = "crawl.links"

  /// The absolute URL that `links` are relative to.
  package private(set) var base: String?
  /// The links as the page wrote them, without exact duplicates.
  package private(set) var links: [String] = []
  /// The first link that did not fit in `links`, if that list was truncated.
  private(set) var firstOmittedLink: String?
  /// Nil unless the response is HTML, and was read.
  package private(set) var ids: [String]?
  /// Why `ids` may be incomplete.
  package var incompleteness: Incompleteness?
  /// The URLs that the task has not offered to the batch, grouped by `SkipReason` (the JSON of a `LinkReport`).
  package var skipped: JSONValue?
  /// Why the URL could not be checked, if an external site has not shown whether it exists.
  package var obstacle: String?
  /// Whether an external site's redirect sets a cookie. A browser would send the cookie back, and so may escape a
  /// redirect loop.
  package var setsCookie = false
  /// Whether the task got a redirect whose target has a fragment, which replaces the fragment of a link.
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
      case "doubt": incompleteness = value.string.flatMap(Incompleteness.init)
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
      object.member("doubt", ifPresent: incompleteness?.rawValue)
      object.member("skipped", ifPresent: skipped)
      object.member("obstacle", ifPresent: obstacle)
      if setsCookie { object.member("cookie", true) }
      if replacesFragment { object.member("fragment", true) }
    }
  }

  package mutating func setLinks(_ all: [String], base: String?) {
    // Compares bytes, because Swift treats different Unicode forms as equal, but a server does not.
    var seen = Set<OnceKey>(minimumCapacity: min(all.count, 1_024))
    let distinct = all.filter { seen.insert(OnceKey($0.utf8)).inserted }
    links = Self.fitting(distinct)
    self.base = base
    firstOmittedLink = distinct.dropFirst(links.count).first.map { String($0.prefix(CrawlLimits.urlBytes)) }
  }

  package mutating func setIDs(_ all: [String]) {
    ids = Self.fitting(all)
    if ids?.count != all.count { incompleteness = .truncated }
  }

  /// The reason for each skipped URL, by `CrawlURL.exactKey`.
  var skipReasons: [OnceKey: SkipReason] {
    var reasons: [OnceKey: SkipReason] = [:]
    skipped?.forEachMember { group, urls in
      guard let reason = SkipReason(rawValue: group.string) else { return }
      // Parses the URL again, so that a masked secret in it is encoded the same way as in a link.
      urls.forEachElement { if let url = $0.string.flatMap({ CrawlURL($0) }) { reasons[url.exactKey] = reason } }
    }
    return reasons
  }

  /// Returns the leading texts that fit in `CrawlLimits.evidenceBytes`, with 3 bytes each for JSON's quotes and comma.
  private static func fitting(_ texts: [String]) -> [String] {
    var bytesLeft = CrawlLimits.evidenceBytes
    return Array(
      texts.prefix {
        bytesLeft -= $0.utf8.count + 3
        return bytesLeft >= 0
      })
  }
}
