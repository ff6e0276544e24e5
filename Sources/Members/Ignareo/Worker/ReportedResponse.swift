internal import Clockwork
internal import Gate
internal import HTTP
internal import JSON

/// The status and headers of an HTTP response that a worker process has received and reports to the node:
/// `{"status":429,"headers":{"Retry-After":"5"}}`.
struct ReportedResponse: Sendable {
  private static let maxHeaders = 64

  let status: Int
  let headers: HTTPHeaders

  /// Returns nil if there is no valid status. Invalid headers are skipped.
  init?(_ json: JSONValue) {
    guard let status = json["status"]?.int, (100...999).contains(status) else { return nil }
    var headers = HTTPHeaders()
    var count = 0
    if let fields = json["headers"], fields.kind == .object {
      fields.forEachMember { key, field in
        count += 1
        guard count <= Self.maxHeaders, let value = field.string else { return }
        if HTTPHeaders.isValidName(key.string), HTTPHeaders.isValidValue(value) { headers.add(key.string, value) }
      }
    }
    self.status = status
    self.headers = headers
  }

  /// Returns whether and when the response says that the request may be retried.
  func advice(at now: Timestamp) -> RetryAdvice { RetryAdvice(status: status, headers: headers, now: now) }
}
