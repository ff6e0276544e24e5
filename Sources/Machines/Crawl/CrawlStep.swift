package import JSON
package import Messages

/// The `crawl` argument of a task that a crawl has added. Every such task carries one, so it is a short list:
/// `["page",CRAWL,DEPTH,REDIRECTS,RUN,DIGEST,FIRST_KEY,FIRST_URL]`, where those after the depth may be missing.
package struct CrawlStep: Equatable, Sendable {
  package enum Kind: String, Sendable {
    /// A start URL, or where one redirects to.
    case start
    case page
    /// Outside the scope: requested, but not read.
    case external
    case sitemap
  }

  package var kind: Kind
  /// `CrawlPlan.id`.
  package let crawl: Int
  /// Links from a start URL; for a sitemap, the indexes that led to it.
  var depth = 0
  package internal(set) var redirects = 0
  /// How many pages of this URL's shape in a row had the same other links, and the digest of those.
  var run = 0
  var digest = 0
  /// After a redirect, 32-bit hashes of the chain's first URL: of its key, and as it was requested.
  var firstKey = 0
  var firstURL = 0

  init(_ kind: Kind, crawl: Int, depth: Int = 0) { (self.kind, self.crawl, self.depth) = (kind, crawl, depth) }

  package init?(json: JSONValue) {
    var (kind, numbers, count) = (Kind?.none, SIMD8<UInt32>.zero, 0)
    json.forEachElement { element in
      defer { count += 1 }
      guard count > 0 else { return kind = element.isString("page") ? .page : element.string.flatMap(Kind.init) }
      guard count < numbers.scalarCount, let number = element.int.flatMap(UInt32.init(exactly:)) else {
        return kind = nil
      }
      numbers[count] = number
    }
    guard let kind, count > 1 else { return nil }
    self.init(kind, crawl: Int(numbers[1]), depth: Int(numbers[2]))
    (redirects, run, digest) = (Int(numbers[3]), Int(numbers[4]), Int(numbers[5]))
    (firstKey, firstURL) = (Int(numbers[6]), Int(numbers[7]))
  }

  /// The `once` key that a link to this task's URL gets. Nil for sitemaps and redirect targets, whose tasks may have
  /// been added under another key.
  package func onceKey(at url: CrawlURL) -> OnceKey? { kind == .sitemap || redirects > 0 ? nil : url.key }

  func write(into writer: inout JSONWriter) {
    writer.array { list in
      list.string(kind.rawValue)
      list.int(crawl)
      list.int(depth)
      guard redirects != 0 || digest != 0 || run != 0 else { return }
      list.int(redirects)
      list.int(run)
      list.int(digest)
      guard redirects != 0 else { return }
      list.int(firstKey)
      list.int(firstURL)
    }
  }
}
