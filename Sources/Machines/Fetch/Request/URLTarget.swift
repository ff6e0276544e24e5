import HTTP

/// A normalized URL that the HTTP client can dial.
package struct URLTarget: Sendable {
  package var url: String
  /// `host:port`, without user and password, because it goes into messages.
  package let host: String

  package init(url: String, host: String) {
    self.url = url
    self.host = host
  }

  /// Returns the URL with these parameters appended to its query. Their names and values are fully percent-encoded.
  package static func adding(_ query: [(name: String, value: String)], to url: String) -> String {
    guard !query.isEmpty else { return url }
    let end = url.firstIndex(of: "#") ?? url.endIndex
    let added = Query(items: query.map { Query.Item(name: $0.name, value: $0.value) }).encoded
    // Begin a query with `?`, or continue one with `&`, unless the URL already ends in a separator.
    let separator = !url[..<end].contains("?") ? "?" : url[..<end].last == "?" || url[..<end].last == "&" ? "" : "&"
    return url[..<end] + separator + added + url[end...]
  }

  /// Appends `name` to the URL's path, but only if the path is empty or ends in a slash.
  mutating func appendToDirectory(_ name: String) {
    let base = url.prefix { $0 != "?" && $0 != "#" }
    // The first two slashes follow the scheme.
    let hasPath = base.count { $0 == "/" } > 2
    guard base.last == "/" || !hasPath else { return }
    url = "\(base)\(hasPath ? "" : "/")\(PercentEncoding.encoded(name))\(url[base.endIndex...])"
  }

  /// Returns the URL for use in messages, without the user info, query and fragment, which may contain a password or a
  /// token.
  package static func forDisplay(_ url: String) -> String {
    let bare = url.prefix { $0 != "?" && $0 != "#" }
    guard let slashes = bare.firstRange(of: "://") else { return String(bare) }
    let afterScheme = bare[slashes.upperBound...]
    guard let at = afterScheme.prefix(while: { $0 != "/" }).lastIndex(of: "@") else { return String(bare) }
    return String(bare[..<slashes.upperBound] + afterScheme[afterScheme.index(after: at)...])
  }
}
