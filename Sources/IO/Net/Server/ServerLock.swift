package import TLS

/// The TLS and authentication settings of an `HTTPServer`.
package struct ServerLock {
  /// The TLS context for new connections, or nil for plaintext.
  package var tls: TLSContext?
  /// The host names in the server's certificate. Browsers are allowed to use them to reach the server.
  package var hosts: [String]
  /// The request authenticator. If nil, every request is allowed without credentials.
  package var door: Doorkeeper?

  package init(tls: TLSContext? = nil, hosts: [String] = [], door: Doorkeeper? = nil) {
    (self.tls, self.hosts, self.door) = (tls, hosts, door)
  }
}
