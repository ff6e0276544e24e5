/// The common properties of HTTP request methods (RFC 9110, section 9.2).
package enum HTTPMethod {
  /// Returns whether the method is safe, that is, read-only (RFC 9110, section 9.2.1).
  package static func isSafe(_ method: String) -> Bool {
    switch method {
    case "GET", "HEAD", "OPTIONS", "TRACE": true
    default: false
    }
  }

  /// Returns whether the method is idempotent: repeating the request has the same effect as sending it once (RFC 9110,
  /// section 9.2.2).
  package static func isIdempotent(_ method: String) -> Bool {
    isSafe(method) || method == "PUT" || method == "DELETE"
  }
}
