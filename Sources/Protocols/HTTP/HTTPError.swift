/// The reason why an HTTP message was rejected: a status code and a description of the cause.
///
/// For a rejected request, the server must respond with `status` and close the connection, because it cannot know where
/// the next request starts. For a response that `HTTPResponseParser` rejects, `status` is always 502 (Bad Gateway).
package struct HTTPError: Error, Equatable, Sendable, CustomStringConvertible {
  package let status: Int
  package let reason: String

  package init(status: Int, reason: String) {
    self.status = status
    self.reason = reason
  }

  package var description: String { "\(status) \(HTTPStatus.reason(of: status)): \(reason)" }
}

extension HTTPError {
  static func malformed(_ reason: String) -> HTTPError { HTTPError(status: 400, reason: reason) }

  static let bareLineFeed = malformed("a line ends in a bare LF; use CR LF")
  static let conflictingFraming = malformed("the message has both Content-Length and Transfer-Encoding")
  static let bodyTooLarge = HTTPError(status: 413, reason: "the body exceeds the size limit")
}
