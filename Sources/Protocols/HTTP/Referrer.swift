/// The `Referer` header under browsers' default policy, `strict-origin-when-cross-origin` (W3C Referrer Policy).
package enum Referrer {
  package static let field = "Referer"
  private static let longest = 4_096

  /// Nil from `https` to `http`.
  ///
  /// - Parameter isPrivate: the source's path and query must not be shown even to its own origin.
  package static func value(from source: ParsedURL, to target: ParsedURL, isPrivate: Bool = false) -> String? {
    guard source.isHTTP else { return nil }
    guard source.hasSameOrigin(as: target) else {
      return source.scheme == "https" && target.scheme != "https" ? nil : source.origin + "/"
    }
    let stripped = source.hasCredentials ? source.withoutFragment.withoutCredentials : source.withoutFragment
    return isPrivate || stripped.bytes.count > longest ? source.origin + "/" : stripped.text
  }
}
