/// The set of rules used to parse and normalize a URL.
enum URLDialect {
  /// The rules of the WHATWG URL Standard, used for links.
  case standard
  /// The rules for a URL that the HTTP client requests, whether it comes from a user or from a `Location` header. So
  /// that the client can request any URL that curl can, they differ from the WHATWG standard as follows:
  ///
  /// - An empty path, an explicit default port (`:80`) and percent-encoded dot segments (`%2e`) are left unchanged.
  /// - Every scheme is parsed like `http`, to support SOCKS proxy URLs.
  /// - A host may be an IPv6 address with a zone ID, or a name whose last label is a number.
  /// - An internationalized name stays in UTF-8. The HTTP client converts it to ASCII later, using complete IDNA tables
  ///   that `URLParser` lacks.
  case request
}
