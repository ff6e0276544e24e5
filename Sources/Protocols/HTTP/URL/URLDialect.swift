/// The set of rules used to parse and normalize a URL.
enum URLDialect {
  /// The rules of the WHATWG URL Standard, used for links.
  case standard
  /// The rules for a URL that the HTTP client requests, whether it comes from a user or from a `Location` header. They
  /// differ from the standard, so that the client can request any URL that curl can:
  ///
  /// - An empty path, a default port and `%2e` segments are left unchanged.
  /// - Every scheme is parsed like `http`, to support SOCKS proxy URLs.
  /// - A host may be an IPv6 address with a zone, or a name that ends in a number.
  /// - An internationalized name stays in UTF-8. The HTTP client converts it later with complete IDNA tables, which
  ///   this parser lacks.
  case request
}
