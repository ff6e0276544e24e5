/// The `Referer` header under browsers' default policy, `strict-origin-when-cross-origin` (W3C Referrer Policy).
package enum Referrer {
  package static let fieldName = "Referer"
  /// The maximum length of the value in bytes. A longer URL is reduced to its origin, as the policy specifies.
  private static let maxLength = 4_096

  /// Returns the `Referer` value for a request from `source` to `target`. Returns nil if `source` is not an HTTP(S) URL
  /// or the request is a downgrade from `https`.
  ///
  /// - Parameter isPrivate: whether to omit the source's path and query even in a same-origin request.
  package static func value(from source: ParsedURL, to target: ParsedURL, isPrivate: Bool = false) -> String? {
    guard source.isHTTP else { return nil }
    guard source.hasSameOrigin(as: target) else {
      return source.scheme == "https" && target.scheme != "https" ? nil : source.origin + "/"
    }
    let stripped = source.hasCredentials ? source.withoutFragment.withoutCredentials : source.withoutFragment
    return isPrivate || stripped.bytes.count > maxLength ? source.origin + "/" : stripped.text
  }
}
