/// How far a URL is normalized.
enum URLDialect {
  /// By the URL Standard: for links.
  case standard
  /// For the URL of a request, which a user or a `Location` wrote, and which must reach whatever curl reaches.
  ///
  /// An empty path, a default port and `%2e` segments stay as written. Every scheme is parsed like `http`, for the sake
  /// of SOCKS proxies. A host may be an IPv6 address with a zone, or a name that ends in a number. An international
  /// name stays in UTF-8 for the client, which has the complete IDNA tables.
  case request
}
