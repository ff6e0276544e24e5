package import TLS

/// How a server is locked: what is spoken on its connections, and who gets in.
package struct ServerLock {
  /// Nil: connections are in the clear.
  package var tls: TLSContext?
  /// Those that its certificate is for: browsers open its pages by them.
  package var hosts: [String]
  /// Nil: everybody gets in, and may do everything.
  package var door: Doorkeeper?

  package init(tls: TLSContext? = nil, hosts: [String] = [], door: Doorkeeper? = nil) {
    (self.tls, self.hosts, self.door) = (tls, hosts, door)
  }
}
