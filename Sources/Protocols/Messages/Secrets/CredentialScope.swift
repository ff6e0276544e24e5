package import HTTP

/// The policy for where a request's credentials may be sent. The scope is the origin that the user specified; if that
/// origin is `http`, the scope also includes `https` on the same host.
///
/// The policy applies to redirects, pagination and flows (multi-step tasks). A crawl sends credentials only to the
/// origins of its start URLs.
package struct CredentialScope: Sendable {
  /// The maximum number of body bytes searched for credential field names. The search runs on the event loop when a
  /// redirect is evaluated, so a long one would delay other connections.
  private static let maxFieldSearchBytes = 1 << 20
  /// The size of the largest body that is searched for known secrets. If there are known secrets, a larger body is
  /// assumed to contain one. This limit is higher than `maxFieldSearchBytes` because this search is faster.
  private static let maxSecretSearchBytes = 8 << 20

  /// The matchers for the user's known secret values. A header or body that contains one is a credential.
  private let secretMasks: [SecretMask]
  private let isStrict: Bool

  /// - Parameter isStrict: Whether to treat nearly every header as a credential, not only those whose name suggests
  ///   one. Use it for requests that may go to any site.
  package init(secretMasks: [SecretMask] = [], isStrict: Bool = false) {
    self.secretMasks = secretMasks
    self.isStrict = isStrict
  }

  /// Returns whether credentials intended for `source` may also be sent to `target`.
  package static func extends(from source: ParsedURL, to target: ParsedURL) -> Bool {
    target.hasSameOrigin(as: source)
      || (source.scheme, target.scheme) == ("http", "https") && source.host == target.host
  }

  /// Returns whether a header must not be sent outside the scope.
  package func confines(header name: String, value: String) -> Bool {
    if secretMasks.contains(where: { $0.matches(value) }) { return true }
    return switch name.lowercased() {
    case "user-agent", "accept-encoding": false
    case "host": true
    case "idempotency-key": isStrict
    default: isStrict || CredentialName(name.utf8) != .unrelated
    }
  }

  /// Returns whether a body must not be sent outside the scope, because it contains a secret or a field such as
  /// `password`.
  package func confines(body: [UInt8]) -> Bool {
    if secretMasks.contains(where: {
      body.count > Self.maxSecretSearchBytes || $0.matches(String(decoding: body, as: UTF8.self))
    }) {
      return true
    }
    var scanner = CredentialScanner(text: Array(body.prefix(Self.maxFieldSearchBytes)), isRequest: false)
    scanner.needsUnambiguousNames = true
    return !scanner.ranges.isEmpty
  }

  /// Removes the headers that must not be sent outside the scope.
  ///
  /// - Parameter hasProxy: If true, `Proxy-Authorization` is kept. Only the proxy receives that header, and the proxy
  ///   stays the same when the destination changes.
  package func removeCredentials(from headers: inout HTTPHeaders, hasProxy: Bool) {
    for (name, value) in headers.all where confines(header: name, value: value) {
      if !hasProxy || name.lowercased() != "proxy-authorization" { headers.remove(name) }
    }
  }
}
