package import TLS

/// The TLS and authentication settings of an `HTTPServer`.
package struct ServerSecurity {
  /// The TLS context for new connections, or nil for plaintext.
  package var tls: TLSContext?
  /// The host names in the server's certificate. Browsers are allowed to use them to reach the server.
  package var hosts: [String]
  /// The request authenticator. If nil, every request is allowed without credentials.
  package var authenticator: RequestAuthenticator?

  package init(tls: TLSContext? = nil, hosts: [String] = [], authenticator: RequestAuthenticator? = nil) {
    self.tls = tls
    self.hosts = hosts
    self.authenticator = authenticator
  }
}
