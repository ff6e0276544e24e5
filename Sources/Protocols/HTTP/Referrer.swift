/// Computes the `Referer` header as browsers do by default: with the `strict-origin-when-cross-origin` policy (W3C
/// Referrer Policy).
package enum Referrer {
  package static let fieldName = "Referer"
  /// The maximum length of the value in bytes. A longer URL is reduced to its origin, as the policy specifies.
  private static let maxLength = 4_096

  /// Returns the `Referer` value for a request to `target` that comes from the page at `source`. A same-origin request
  /// gets `source` without its fragment and credentials. A cross-origin request gets only the origin of `source`.
  ///
  /// Returns nil if `source` is not an HTTP(S) URL, or if `source` is `https` and `target` is not.
  ///
  /// - Parameter isPrivate: whether to return only the origin for a same-origin request too.
  package static func value(from source: ParsedURL, to target: ParsedURL, isPrivate: Bool = false) -> String? {
    guard source.isHTTP else { return nil }
    guard source.hasSameOrigin(as: target) else {
      return source.scheme == "https" && target.scheme != "https" ? nil : source.origin + "/"
    }
    let stripped = source.hasCredentials ? source.withoutFragment.withoutCredentials : source.withoutFragment
    return isPrivate || stripped.bytes.count > maxLength ? source.origin + "/" : stripped.text
  }
}
