/// An error that fails a WebSocket connection (RFC 6455, section 7.1.7), with the status code and reason to send in the
/// Close frame.
package struct WebSocketError: Error, Equatable, Sendable, CustomStringConvertible {
  package let code: WebSocketCloseCode
  package let reason: String

  package init(code: WebSocketCloseCode, reason: String) {
    self.code = code
    self.reason = reason
  }

  package var description: String { "\(code): \(reason)" }
}

extension WebSocketError {
  static func protocolError(_ reason: String) -> WebSocketError { WebSocketError(code: .protocolError, reason: reason) }
  static func tooBig(_ reason: String) -> WebSocketError { WebSocketError(code: .messageTooBig, reason: reason) }

  static let notUTF8 = WebSocketError(code: .invalidText, reason: "text is not valid UTF-8")
}
