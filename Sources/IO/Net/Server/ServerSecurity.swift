package import TLS

/// The TLS and authentication settings of an `HTTPServer`.
package struct ServerSecurity {
  /// The TLS context for new connections, or nil for plaintext.
  package var tls: TLSContext?
  /// The host names in the server's certificate. The server accepts them in a request's `Host` header, so that browsers
  /// can reach it by those names.
  package var hosts: [String]
  /// The request authenticator. If nil, every request is allowed without credentials.
  package var authenticator: RequestAuthenticator?

  package init(tls: TLSContext? = nil, hosts: [String] = [], authenticator: RequestAuthenticator? = nil) {
    self.tls = tls
    self.hosts = hosts
    self.authenticator = authenticator
  }
}
