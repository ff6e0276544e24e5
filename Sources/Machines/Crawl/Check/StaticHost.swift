package import HTTP

/// Decides how a static host such as GitHub Pages responds to a URL, given the files of a directory.
package struct StaticHost: Sendable {
  /// What a path in the directory leads to, after any symbolic links.
  package enum Entry: Equatable, Sendable {
    /// A regular file with this real path, relative to the directory.
    case file(String)
    case directory, missing
    /// A symbolic link leads out of the directory.
    case outside
  }

  package enum Response: Equatable, Sendable {
    /// - Parameter url: the URL at which the file's links are checked. Several URLs may serve one file.
    case file(path: String, type: String, url: String)
    case sitemap(String)
    case redirect(to: String)
    case notFound, outside
  }

  private static let pageTypes = ["html": "text/html", "htm": "text/html", "xhtml": "application/xhtml+xml"]
  private static let assetTypes = [
    "css": "text/css", "js": "text/javascript", "mjs": "text/javascript", "json": "application/json",
    "xml": "application/xml", "txt": "text/plain", "pdf": "application/pdf", "svg": "image/svg+xml", "png": "image/png",
    "jpg": "image/jpeg", "jpeg": "image/jpeg", "gif": "image/gif", "webp": "image/webp", "avif": "image/avif",
    "ico": "image/x-icon",
  ]
  private static let index = "index.html"
  private static let sitemapPath = "/.ignareo/pages-"
  /// Few enough that a sitemap's tasks fit in `CrawlLimits.childBytes`, even with the longest paths.
  private static let pagesPerSitemap = 1_000

  private let root: URLPrefix
  private let pages: [String]

  /// - Parameter pages: the paths of all HTML files, relative to the directory.
  package init(_ preview: SitePreview, pages: [String]) {
    root = preview.start
    self.pages = pages
  }

  package static func isPage(_ name: some Collection<UInt8>) -> Bool { pageTypes[fileExtension(name)] != nil }

  /// The URLs of generated sitemaps that list every page, so that the check also finds pages without links to them.
  package var sitemaps: [String] { (0..<sitemapCount).map { address(of: Self.sitemapPath + String($0)) } }

  /// The URL of the site's own sitemap.
  package var ownSitemap: String { address(of: "/sitemap.xml") }

  /// Whether the URL of a sitemap task is one of `sitemaps`.
  package static func isGenerated(_ sitemap: CrawlURL) -> Bool {
    sitemap.path.dropLast(sitemap.path.reversed().prefix(while: \.isDigit).count).reversed()
      .starts(with: sitemapPath.utf8.reversed())
  }

  /// - Parameter lookUp: examines a path, which is given as file names other than `.` and `..`.
  package func response(to url: ParsedURL, lookUp: ([String]) throws -> Entry) rethrows -> Response {
    guard let path = root.path(of: url) else { return .notFound }
    if let sitemap = sitemap(at: path) { return .sitemap(sitemap) }
    guard let names = Self.names(in: path) else { return .notFound }
    guard path.last != .slash else { return try response(with: lookUp(names + [Self.index]), named: Self.index) }
    let entry = try lookUp(names)
    if entry == .directory, try lookUp(names + [Self.index]) != .missing {
      return .redirect(to: url.origin + url.path + "/")
    }
    guard let name = names.last else { return .notFound }
    guard entry == .directory || entry == .missing else { return response(with: entry, named: name) }
    return try response(with: lookUp(names.dropLast() + [name + ".html"]), named: name + ".html")
  }

  private func response(with entry: Entry, named name: String) -> Response {
    switch entry {
    case .directory, .missing: return .notFound
    case .outside: return .outside
    case .file(let path):
      let suffix = Self.fileExtension(name.utf8)
      let type = Self.pageTypes[suffix] ?? Self.assetTypes[suffix] ?? "application/octet-stream"
      return .file(path: path, type: type, url: address(ofFile: path))
    }
  }

  private var sitemapCount: Int { (pages.count + Self.pagesPerSitemap - 1) / Self.pagesPerSitemap }

  private func sitemap(at path: ArraySlice<UInt8>) -> String? {
    guard path.starts(with: Self.sitemapPath.utf8),
      let number = Int(String(decoding: path.dropFirst(Self.sitemapPath.utf8.count), as: UTF8.self)),
      (0..<sitemapCount).contains(number)
    else { return nil }
    return pages[(number * Self.pagesPerSitemap)...].prefix(Self.pagesPerSitemap).map(address(ofFile:))
      .joined(separator: "\n")
  }

  private func address(of path: String) -> String { root.url.origin + root.directory + path }

  /// The URL of a file. An index has the URL of its directory.
  private func address(ofFile path: String) -> String {
    let bytes = Array("/\(path)".utf8)[...]
    let visible = bytes.dropLast(bytes.lastSegment.elementsEqual(Self.index.utf8) ? Self.index.utf8.count : 0)
    // `normalized` leaves these two as they are, but in a file's name they are neither an escape nor a query.
    let escaped = visible.flatMap { $0 == .percent ? Array("%25".utf8) : $0 == .question ? Array("%3F".utf8) : [$0] }
    return address(of: String(decoding: PercentEncoding.normalized(escaped[...]), as: UTF8.self))
  }

  /// Decodes a URL's path. Returns nil if a segment cannot be the name of a file.
  private static func names(in path: ArraySlice<UInt8>) -> [String]? {
    var names: [String] = []
    for segment in path.split(separator: .slash) {
      let bytes = PercentEncoding.decoded(segment, plusIsSpace: false)
      guard !bytes.contains(.slash), !bytes.contains(0), let name = String(validating: bytes, as: UTF8.self),
        name != ".", name != ".."
      else { return nil }
      names.append(name)
    }
    return names
  }

  private static func fileExtension(_ name: some Collection<UInt8>) -> String {
    let bytes = Array(name)
    return bytes.lastIndex(of: .dot).map { bytes[($0 + 1)...].lowercased } ?? ""
  }
}
