import Crawl
import JSON
import Messages
import Tables

/// Finds the input row of `crawl FILE` that a crawled page belongs to. Each row has a start URL.
///
/// Rows of one site share the site's pages, and each page is requested only once. So if a page's own row was removed
/// from the input, the page passes to another row of that site. That row's directory must contain the page, or the
/// start URL that led to it.
struct SiteRows {
  /// Whether a stored page stays in the output.
  enum Fate {
    case kept
    /// No row needs the page.
    case orphaned
    /// No row covers the page's path, but another row of its site may link to it.
    case orphanedOnListedSite
  }

  /// The byte offset of each row's task, keyed by its `meta.site` as written.
  private var byText: [Digest: Int] = [:]
  /// The same offsets, keyed by the innermost directory of the start URL.
  private var byDirectory: [Digest: Int] = [:]
  private var sites: Set<OnceKey> = []
  /// The canonical keys of the start URLs. `.second` names the revision of the canonicalization rules.
  private var startURLs: Set<OnceKey> = []
  private let tasks: LineFile.Reader

  init(_ input: JobInput) throws(JobError) {
    tasks = LineFile.Reader(input.lines)
    var offset = 0
    while let line = try tasks.nextLine() {
      defer { offset += line.count + 1 }
      guard let meta = JSONValue(trusted: line)["meta"], let text = meta["site"]?.string else { continue }
      if byText[Digest(text)] == nil { byText[Digest(text)] = offset }
      guard let start = CrawlURL(siteOf: meta) else { continue }
      if let directory = Self.directories(of: start).first, byDirectory[directory] == nil {
        byDirectory[directory] = offset
      }
      sites.insert(start.siteKey)
      startURLs.insert(start.key(.second))
    }
  }

  /// The parts of a result that `fate` needs; nil if the result has no `meta.site`.
  static func description(of result: JSONValue) -> JSONValue? {
    guard let site = result["meta"]?["site"] else { return nil }
    return .object { page in
      page.member("id", ifPresent: result["id"])
      page.object("meta") { $0.member("site", site) }
    }
  }

  /// - Parameter page: a result, or its `description`.
  func fate(of page: JSONValue) -> Fate {
    guard let text = page["meta"]?["site"]?.string, byText[Digest(text)] == nil else { return .kept }
    guard let start = CrawlURL(siteOf: page["meta"]), sites.contains(start.siteKey) else { return .orphaned }
    // If the start URL failed and no row has it any more, the user has replaced that row, so drop the failure.
    let key = start.key(.second)
    if page["error"] != nil, Self.url(of: page)?.key(.second) == key, !startURLs.contains(key) { return .orphaned }
    return offset(ofRowWith: page) == nil ? .orphanedOnListedSite : .kept
  }

  /// Returns a page's result with its row's current cells in `meta`.
  func withCells(_ result: JSONValue) throws(JobError) -> JSONValue {
    guard let offset = offset(ofRowWith: result) else { return result }
    let cells = SiteCells.cells(in: JSONValue(trusted: try tasks.line(at: offset))["meta"])
    return result.setting("meta", to: SiteCells.meta(result["meta"], with: cells))
  }

  private func offset(ofRowWith page: JSONValue) -> Int? {
    if let own = page["meta"]?["site"]?.string.flatMap({ byText[Digest($0)] }) { return own }
    guard let start = CrawlURL(siteOf: page["meta"]) else { return nil }
    let urls = [Self.url(of: page), start].compactMap(\.self).filter { $0.siteKey == start.siteKey }
    return urls.flatMap(Self.directories).lazy.compactMap { byDirectory[$0] }.first
  }

  private static func url(of page: JSONValue) -> CrawlURL? { page["id"]?.string.flatMap { CrawlURL($0) } }

  /// The digests of the URL's directories, from the innermost to the site's root. The last path segment counts unless
  /// it names a file.
  private static func directories(of url: CrawlURL) -> [Digest] {
    var segments = url.path.split(separator: UInt8(ascii: "/"))
    if url.path.last != UInt8(ascii: "/"), segments.last?.contains(UInt8(ascii: ".")) == true { segments.removeLast() }
    var directories = [Digest(bits: url.siteKey.hash)]
    for segment in segments { directories.insert(directories[0].appending(Digest(segment)), at: 0) }
    return directories
  }
}
