package import HTTP
import JSON

/// Where a link check reads a site that is not published yet: at a preview server, or in a directory of files.
///
/// The site's public URL is the address that its start URL will have. A link under that URL is checked at the preview.
package final class SitePreview: Sendable {
  /// The origin of a directory's pages. No DNS name ends in `.invalid` (RFC 6761).
  package static let directoryOrigin = "http://site.invalid"

  private static let loopbackNames = ["localhost", "127.0.0.1", "0.0.0.0", "[::1]"]

  /// Whether the site is a directory, which the node serves without a socket.
  package let isDirectory: Bool
  package let start: URLPrefix
  package let publicURL: URLPrefix?

  /// A preview server.
  package init(start: ParsedURL, publicURL: ParsedURL) {
    isDirectory = false
    self.start = URLPrefix(start)
    self.publicURL = URLPrefix(publicURL)
  }

  /// A directory. Its files have the same paths as on the public site, so that links such as `/docs/a.html` work.
  package init(directoryAt publicURL: ParsedURL?) {
    isDirectory = true
    self.publicURL = publicURL.map(URLPrefix.init)
    guard let root = ParsedURL(Self.directoryOrigin + (self.publicURL?.directory ?? "") + "/") else {
      preconditionFailure("the path of a parsed URL is valid at any origin")
    }
    start = URLPrefix(root)
  }

  convenience init?(json: JSONValue) {
    let publicURL = json["public_url"]?.string.flatMap { ParsedURL($0) }
    if let start = json["start"]?.string.flatMap({ ParsedURL($0) }), let publicURL {
      self.init(start: start, publicURL: publicURL)
    } else if json["directory"]?.bool == true {
      self.init(directoryAt: publicURL)
    } else {
      return nil
    }
  }

  var json: JSONValue {
    .object {
      if isDirectory { $0.member("directory", true) } else { $0.member("start", start.url.text) }
      $0.member("public_url", ifPresent: publicURL?.url.text)
    }
  }

  /// Whether a link such as `/docs/a.html` may mean another path at the preview.
  var movesPaths: Bool { publicURL.map { $0.directory != start.directory } == true }

  /// Whether the URL is served from the directory.
  package func isInDirectory(_ url: CrawlURL) -> Bool {
    isDirectory && url.originBytes.elementsEqual(Self.directoryOrigin.utf8)
  }

  /// Returns the URL at which `url` is checked: at the preview if it is under the public URL, and otherwise itself.
  package func target(of url: ParsedURL) -> ParsedURL {
    guard let publicURL, url.hasSameOrigin(as: publicURL.url), let remainder = publicURL.remainder(of: url),
      // A preview may itself be under the public URL, as `/previews/42/` is.
      !(url.hasSameOrigin(as: start.url) && belongsToStart(url, ratherThan: publicURL))
    else { return url }
    // Only one of the two URLs may end in a slash.
    let target =
      url.pathBytes == publicURL.url.pathBytes
      ? start.url.bytes + url.bytes[url.pathBytes.endIndex...]
      : Array((start.url.origin + start.directory).utf8) + remainder
    return ParsedURL(target) ?? url
  }

  /// Whether the start URL's redirect to `location` shows that the preview serves the site under its public path, so
  /// that the user should start there.
  package func isServedUnderPublicPath(redirectingTo location: ParsedURL) -> Bool {
    guard let publicURL, location.hasSameOrigin(as: start.url), publicURL.depth > start.depth else { return false }
    return publicURL.remainder(of: location).map { $0.count <= 1 } == true
  }

  /// Whether the URL looks like one of the site's own, but is not checked at the preview. It differs from the public
  /// URL in its scheme or `www`, or names the preview's port by another loopback name.
  package func isMisspelled(_ url: ParsedURL) -> Bool {
    guard let publicURL, url.isHTTP, !url.hasSameOrigin(as: start.url), !url.hasSameOrigin(as: publicURL.url) else {
      return false
    }
    if [url, start.url].allSatisfy({ Self.loopbackNames.contains($0.host) }) { return url.port == start.url.port }
    return url.host.trimmingPrefix("www.") == publicURL.url.host.trimmingPrefix("www.")
      && url.port == publicURL.url.port && publicURL.remainder(of: url) != nil
  }

  /// Gives a link such as `//docs.example/a` the scheme that it will have on the public site.
  fileprivate func withPublicScheme(_ url: ParsedURL, written href: String) -> ParsedURL {
    guard let publicURL, href.hasPrefix("//"), !url.hasSameOrigin(as: start.url) else { return url }
    return ParsedURL(href, base: publicURL.url) ?? url
  }

  /// Returns the public URL of a link that resolves to the preview's origin, if its path is not the preview's own.
  fileprivate func publicForm(of url: ParsedURL, written href: String) -> ParsedURL? {
    guard let publicURL, url.hasSameOrigin(as: start.url) else { return nil }
    if isDirectory {
      // The directory has only the part of the host that is under the public URL.
      guard start.remainder(of: url) == nil else { return nil }
    } else {
      // A site that was built for `/docs/` keeps that path in its links, even if the preview serves it at `/`.
      guard href.hasPrefix("/"), !href.hasPrefix("//"), publicURL.remainder(of: url) != nil,
        !belongsToStart(url, ratherThan: publicURL)
      else { return nil }
    }
    return ParsedURL(publicURL.url.origin.utf8 + url.pathQueryAndFragment)
  }

  /// If a path is under both prefixes, the longer one wins.
  private func belongsToStart(_ url: ParsedURL, ratherThan publicURL: URLPrefix) -> Bool {
    start.depth >= publicURL.depth && start.remainder(of: url) != nil
  }
}

/// A link as a crawl understands it. The node that requests a link and the command that judges it must agree on this.
package struct ResolvedLink {
  /// The absolute URL that the link names.
  let url: ParsedURL
  /// The URL that is requested for it.
  package let target: ParsedURL
  /// Whether the link looks local, but leads out of a directory, to the rest of its public host.
  let leavesDirectory: Bool

  /// Returns nil if `href` is not a valid URL.
  @inline(__always)
  package init?(_ href: String, base: ParsedURL?, preview: SitePreview?) {
    guard let parsed = ParsedURL(href, base: base) else { return nil }
    let moved = preview?.publicForm(of: parsed, written: href)
    url = moved ?? preview?.withPublicScheme(parsed, written: href) ?? parsed
    target = preview?.target(of: url) ?? url
    leavesDirectory = moved != nil && preview?.isDirectory == true
  }
}
