package import HTTP

/// The rule for where a request's credentials may go: to the origin that the user addressed, and from `http` to `https`
/// on that host. Redirects, next pages and flows apply it. A crawl sends credentials only to its start URLs' origins.
package struct CredentialScope: Sendable {
  /// A redirect is decided on the event loop, so only this much of a body is searched for field names.
  private static let searchedBytes = 1 << 20
  /// The search for secrets is faster. A larger body is assumed to have one.
  private static let maskedBytes = 8 << 20

  private let masks: [SecretMask]
  private let isStrict: Bool

  /// - Parameter isStrict: treats nearly every header as a credential, for requests that may go to any site.
  package init(masks: [SecretMask] = [], isStrict: Bool = false) { (self.masks, self.isStrict) = (masks, isStrict) }

  package static func extends(from source: ParsedURL, to target: ParsedURL) -> Bool {
    target.hasSameOrigin(as: source)
      || (source.scheme, target.scheme) == ("http", "https") && source.host == target.host
  }

  /// Whether a header must not leave the scope.
  package func confines(header name: String, value: String) -> Bool {
    if masks.contains(where: { $0.matches(value) }) { return true }
    return switch name.lowercased() {
    case "user-agent", "accept-encoding": false
    case "host": true
    case "idempotency-key": isStrict
    default: isStrict || CredentialName(name.utf8) != .unrelated
    }
  }

  /// Whether a body has a secret, or a field such as `password`.
  package func confines(body: [UInt8]) -> Bool {
    if masks.contains(where: { body.count > Self.maskedBytes || $0.matches(String(decoding: body, as: UTF8.self)) }) {
      return true
    }
    var scanner = CredentialScanner(text: Array(body.prefix(Self.searchedBytes)), isRequest: false)
    scanner.needsUnambiguousNames = true
    return !scanner.ranges.isEmpty
  }

  /// - Parameter hasProxy: the proxy stays the same, and it alone receives `Proxy-Authorization`.
  package func removeCredentials(from headers: inout HTTPHeaders, hasProxy: Bool) {
    for (name, value) in headers.all where confines(header: name, value: value) {
      if !hasProxy || name.lowercased() != "proxy-authorization" { headers.remove(name) }
    }
  }
}
