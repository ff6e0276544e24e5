/// The kind of address from which a redirect has led to another server. A crawl follows the redirect in a new task,
/// which keeps this for the SSRF guard.
package enum RedirectSource: UInt8, Sendable {
  /// A loopback, link-local or cloud metadata address.
  case local = 1
  case remote
}

extension ParsedURL {
  /// Whether a redirect to `target` stays at this server: within the origin, or from port 80 to `https` on port 443.
  package func staysAtServer(redirectingTo target: ParsedURL) -> Bool {
    target.hasSameOrigin(as: self)
      || (scheme, target.scheme) == ("http", "https") && host == target.host && port == nil && target.port == nil
  }
}
