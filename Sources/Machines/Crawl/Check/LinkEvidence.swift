package import HTML
import HTTP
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

  /// How a page uses a link.
  package struct Roles: OptionSet, Sendable {
    /// An `a` or `area` element, which a reader follows.
    package static let hyperlink = Roles(rawValue: 1)
    /// An image, script or style sheet, for which HTML is useless.
    package static let subresource = Roles(rawValue: 2)
    /// Audio or video.
    package static let media = Roles(rawValue: 4)

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }
  }

  package struct Link: Equatable, Sendable {
    /// The URL as the page wrote it.
    package let href: String
    /// Empty for other uses, such as a frame, and in stored evidence that has no roles.
    package var roles: Roles

    package init(_ href: String, roles: Roles = []) {
      self.href = href
      self.roles = roles
    }
  }

  /// The name of the last member of the task's result value. It cannot collide with an extracted field, whose name
  /// cannot contain a dot.
  package static let field = "crawl.links"

  /// The absolute URL that `links` are relative to.
  package private(set) var base: String?
  /// The links, without exact duplicates.
  package private(set) var links: [Link] = []
  /// The absolute URL of the page's `<link rel=canonical>`.
  private(set) var canonical: String?
  /// The first link that did not fit in `links`, if that list was truncated.
  private(set) var firstOmittedLink: String?
  /// Nil unless the response is HTML, and was read.
  package private(set) var ids: [String]?
  /// Why `ids` may be incomplete.
  package var incompleteness: Incompleteness?
  /// Whether both the type and the first bytes of the response are HTML.
  package var isHTML = false
  /// Set if an external site has sent HTML only when asked for it by name: its status for the first request.
  package var firstStatus: Int?
  /// The URLs that the task has not offered to the batch, grouped by `SkipReason` (the JSON of a `LinkReport`).
  package var skipped: JSONValue?
  /// Why the URL could not be checked, if its site has not shown whether it exists.
  package var obstacle: String?
  /// Whether an external site's redirect sets a cookie. A browser would send the cookie back, and so may escape a
  /// redirect loop.
  package var setsCookie = false
  /// Whether the task got a redirect whose target has a fragment, which replaces the fragment of a link.
  package var replacesFragment = false

  package init() {}

  package init(json: JSONValue, reading: Reading) {
    func texts(_ list: JSONValue) -> [String] { list.elements?.compactMap(\.string) ?? [] }
    var roles: [UInt8] = []
    json.forEachMember { key, value in
      switch key {
      case "base": base = value.string
      case "links" where reading == .links: links = texts(value).map { Link($0) }
      case "roles" where reading == .links: roles = Array((value.string ?? "").utf8)
      case "canonical": canonical = value.string
      case "first_status": firstStatus = value.int
      case "html": isHTML = true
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
    for (index, digit) in zip(links.indices, roles) { links[index].roles = Roles(rawValue: digit &- .zeroDigit) }
  }

  package var json: JSONValue {
    .object { object in
      object.member("base", ifPresent: base)
      if !links.isEmpty || firstOmittedLink != nil {
        object.member("links", links.map(\.href))
        // One digit for each link.
        object.member("roles", String(decoding: links.map { .zeroDigit &+ $0.roles.rawValue }, as: UTF8.self))
      }
      object.member("canonical", ifPresent: canonical)
      object.member("first_status", ifPresent: firstStatus)
      if isHTML { object.member("html", true) }
      object.member("omitted", ifPresent: firstOmittedLink)
      if let ids { object.member("ids", ids) }
      object.member("doubt", ifPresent: incompleteness?.rawValue)
      object.member("skipped", ifPresent: skipped)
      object.member("obstacle", ifPresent: obstacle)
      if setsCookie { object.member("cookie", true) }
      if replacesFragment { object.member("fragment", true) }
    }
  }

  /// Records the links and assets of a page.
  package mutating func setLinks(of page: PageReferences, base: String) {
    var all = page.links.links.map { Link($0.href) } + page.assets.map { Link($0) }
    for index in page.hyperlinks { all[index].roles = .hyperlink }
    for index in page.subresources { all[page.links.links.count + index].roles = .subresource }
    for index in page.media { all[page.links.links.count + index].roles = .media }
    setLinks(all, base: base)
    canonical = page.canonical.flatMap { ParsedURL($0, base: ParsedURL(base)) }.flatMap {
      $0.bytes.count <= CrawlLimits.urlBytes ? $0.text : nil
    }
  }

  package mutating func setLinks(_ all: [Link], base: String) {
    // Compares bytes, because Swift treats different Unicode forms as equal, but a server does not.
    var indexes = [OnceKey: Int](minimumCapacity: min(all.count, 1_024))
    var distinct: [Link] = []
    for link in all {
      let key = OnceKey(link.href.utf8)
      if let index = indexes[key] {
        distinct[index].roles.formUnion(link.roles)
      } else {
        indexes[key] = distinct.count
        distinct.append(link)
      }
    }
    links = Array(distinct.prefix(Self.fittingCount(of: distinct.lazy.map(\.href))))
    self.base = base
    firstOmittedLink = distinct.dropFirst(links.count).first.map { String($0.href.prefix(CrawlLimits.urlBytes)) }
  }

  package mutating func setIDs(_ all: [String]) {
    ids = Array(all.prefix(Self.fittingCount(of: all)))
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

  /// Counts the leading texts that fit in `CrawlLimits.evidenceBytes`, with 3 bytes each for JSON's quotes and comma.
  private static func fittingCount(of texts: some Sequence<String>) -> Int {
    var bytesLeft = CrawlLimits.evidenceBytes
    return texts.count {
      bytesLeft -= $0.utf8.count + 3
      return bytesLeft >= 0
    }
  }
}
