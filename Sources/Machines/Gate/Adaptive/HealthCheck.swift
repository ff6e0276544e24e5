package import HTTP

/// A URL that has worked and is safe to request again. When all remaining URLs of a host fail, only such a request can
/// distinguish broken pages from an outage.
package struct HealthCheck: Equatable, Sendable {
  /// The reserved URL hash under which the outcome of a health check is reported to `HostGate.leave`.
  package static let identity = UInt64.max

  package let url: String
  /// Identifies the batch that requested the URL.
  package let group: Int
  /// The original request's headers. They are kept because a request with other headers may belong to another account,
  /// or have its own idempotency key.
  package let headers: HTTPHeaders

  package init(url: String, group: Int, headers: HTTPHeaders = HTTPHeaders()) {
    self.url = url
    self.group = group
    self.headers = headers
  }
}
