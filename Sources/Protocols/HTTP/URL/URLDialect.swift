/// The set of rules used to parse and normalize a URL.
enum URLDialect {
  /// The rules of the WHATWG URL Standard, used for links.
  case standard
  /// The rules for a request URL from a user or a `Location` header, which must reach any resource that curl can reach.
  ///
  /// An empty path, a default port and `%2e` segments are left unchanged. Every scheme is parsed like `http`, to
  /// support SOCKS proxy URLs. A host may be an IPv6 address with a zone, or a name that ends in a number. An
  /// internationalized name stays in UTF-8 for the HTTP client to convert, because the client has the complete IDNA
  /// tables.
  case request
}
