/// How the end of a message body is determined (RFC 9112, section 6.3).
package enum HTTPFraming: Sendable, Equatable {
  case none
  case length(Int)
  case chunked
  /// The body ends when the connection closes. Only responses use this framing.
  case untilClose

  /// Returns the framing for a response body of unknown length: chunked, or close-delimited for an HTTP/1.0 client.
  package static func stream(for version: HTTPVersion) -> HTTPFraming { version == .http10 ? .untilClose : .chunked }
}
