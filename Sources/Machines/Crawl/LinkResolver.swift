import HTML
import HTTP
import Messages
import Pattern

/// A URL that a task has found.
struct FoundLink {
  let url: CrawlURL
  /// The deduplication key. The batch accepts one task for each key.
  var key: OnceKey
  /// A hash of the URL as it is, without the duplicate rules applied.
  let exactKey: OnceKey
  /// Whether the URL is exempt from the rules for crawler traps and duplicates, as by an `include` pattern.
  let isIncluded: Bool
  var isNofollow = false
  /// Whether an earlier link on the same page differs only in a guessed session id. A page has only one session, so the
  /// guess may be wrong.
  var isDoubtfulDuplicate = false
}

/// Resolves a page's links into URLs, and matches them against the user's `include` patterns. Matching has a work
/// budget, counted in steps.
struct LinkResolver: Sendable {
  var stepsLeft: Int
  var decoder: CharsetDecoder?
  private let include: [Pattern]
  private let revision: CrawlRevision
  private let preview: SitePreview?

  init(_ plan: CrawlPlan, steps: Int) {
    include = plan.options.include
    revision = plan.revision
    preview = plan.options.preview
    stepsLeft = steps
  }

  mutating func link(to url: CrawlURL) -> FoundLink {
    // A directory has a finite number of pages, so it has no traps.
    var isIncluded = preview?.isInDirectory(url) == true
    if !isIncluded, !include.isEmpty, stepsLeft > 0 {
      var steps = CrawlLimits.stepsPerURL
      isIncluded = url.matches(include, decoder: decoder, steps: &steps) == true
      stepsLeft -= CrawlLimits.stepsPerURL - steps
    }
    let exactKey = url.exactKey
    let key = url.isPlain ? exactKey : isIncluded ? url.literalKey : url.key(revision)
    return FoundLink(url: url, key: key, exactKey: exactKey, isIncluded: isIncluded)
  }

  mutating func resolve(_ texts: [String], against base: ParsedURL?) -> [FoundLink] {
    resolve(texts.map { PageLinks.Link(href: $0, isNofollow: false) }, against: base)
  }

  /// Returns each `http` or `https` URL once, in order.
  mutating func resolve(_ links: [PageLinks.Link], against base: ParsedURL?) -> [FoundLink] {
    var resolved: [FoundLink] = []
    resolved.reserveCapacity(min(links.count, 1_024))
    // The index in `resolved` for each deduplication key.
    var indexes = [UInt64: Int](minimumCapacity: min(links.count, 1_024))
    // Bounds the total size of the resolved URLs, because a long base URL would multiply the page's size.
    var bytesLeft = 2 * CrawlLimits.childBytes
    // The index in `resolved` for each link text, or nil if it is not an HTTP URL. This saves parsing the links that
    // navigation bars and tables of contents repeat.
    var spellings = [UInt64: Int?](minimumCapacity: min(links.count, 1_024))
    for link in links where resolved.count < TaskAdditions.maxCount && bytesLeft > 0 {
      let spelling = Self.spelling(of: link.href)
      if let index = spellings[spelling] {
        if let index, !link.isNofollow { resolved[index].isNofollow = false }
        continue
      }
      var position: Int?
      defer { spellings[spelling] = .some(position) }
      guard let parsed = ResolvedLink(link.href, base: base, preview: preview)?.target else {
        bytesLeft -= CrawlLimits.urlBytes
        continue
      }
      bytesLeft -= parsed.bytes.count
      guard let url = CrawlURL(parsed) else { continue }
      var found = self.link(to: url)
      found.isNofollow = link.isNofollow
      let earlier = indexes[found.key.hash]
      // Different URLs with the same key are all kept, because robots.txt or a pattern may forbid only the first.
      if let earlier, resolved[earlier].url == url {
        if !link.isNofollow { resolved[earlier].isNofollow = false }
        position = earlier
      } else {
        if let earlier, let session = resolved[earlier].url.guessedSessionID {
          // A link without a session id is not doubtful. Only one with a different session id is.
          found.isDoubtfulDuplicate = url.guessedSessionID ?? session != session
        }
        indexes[found.key.hash] = resolved.count
        position = resolved.count
        resolved.append(found)
      }
    }
    return resolved
  }

  /// Returns a hash of the link's text that is the same for links that differ only in their fragments.
  private static func spelling(of href: String) -> UInt64 {
    var href = href
    return href.withUTF8 { bytes in
      TaskKey(bytes[..<(bytes.firstIndex(of: UInt8(ascii: "#")).map { $0 + 1 } ?? bytes.count)]).hash
    }
  }
}
