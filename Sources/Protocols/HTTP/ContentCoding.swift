/// The content coding of a request body, from its `Content-Encoding` field (RFC 9110, section 8.4).
package enum ContentCoding: Sendable, Equatable {
  case identity
  case gzip

  /// Returns nil if the field names an unsupported coding or lists more than one coding. A missing or empty field gives
  /// `.identity`.
  package init?(_ headers: HTTPHeaders) {
    switch headers["Content-Encoding"]?.lowercased() {
    case nil, "", "identity": self = .identity
    // `x-gzip` is an older alias of `gzip` (section 8.4.1.3).
    case "gzip", "x-gzip": self = .gzip
    default: return nil
    }
  }
}
