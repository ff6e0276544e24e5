package import HTTP

/// The root of a site, such as `https://example.org/docs/`. It matches whole path segments, however they are escaped.
package struct URLPrefix: Sendable {
  /// The root without credentials, query and fragment.
  package let url: ParsedURL
  /// The path without its final slash, so it is empty for the root of an origin.
  let directory: String
  /// The percent-decoded segments of `directory`.
  private let segments: [[UInt8]]

  /// - Parameter page: the site's first page. A file such as `/docs/index.html` stands for its directory.
  init(_ page: ParsedURL) {
    let name = page.pathBytes.lastSegment
    let path = StaticHost.isPage(name) ? page.pathBytes.dropLast(name.count) : page.pathBytes
    let directory = path.dropLast(path.last == .slash ? 1 : 0)
    url = ParsedURL(page.origin.utf8 + path) ?? page
    self.directory = String(decoding: directory, as: UTF8.self)
    segments = directory.split(separator: .slash, omittingEmptySubsequences: false).dropFirst().map {
      PercentEncoding.decoded($0, plusIsSpace: false)
    }
  }

  var depth: Int { segments.count }

  /// Returns what follows `directory` in the URL, including any query and fragment. Returns nil if the URL's path is
  /// not under `directory`. The origins are not compared.
  func remainder(of other: ParsedURL) -> ArraySlice<UInt8>? {
    var path = other.pathBytes
    for segment in segments {
      let next = path.dropFirst().prefix { $0 != .slash }
      guard !path.isEmpty, PercentEncoding.decoded(next, plusIsSpace: false) == segment else { return nil }
      path = path[next.endIndex...]
    }
    return other.bytes[path.startIndex...]
  }

  /// Like `remainder(of:)`, but only the path, and nil for a URL of another origin.
  func path(of other: ParsedURL) -> ArraySlice<UInt8>? {
    guard other.hasSameOrigin(as: url) else { return nil }
    return remainder(of: other)?[..<other.pathBytes.endIndex]
  }
}

extension ArraySlice<UInt8> {
  /// What follows the last slash of a path.
  var lastSegment: ArraySlice<UInt8> { lastIndex(of: .slash).map { self[($0 + 1)...] } ?? self }
}
