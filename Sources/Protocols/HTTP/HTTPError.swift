/// The reason why an HTTP message was rejected: the status code to respond with and a description of the cause.
///
/// After such an error in a request, the server cannot tell where the next request starts, so it must respond and close
/// the connection. An error in a received response, which `HTTPResponseParser` throws, always has status 502.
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
