/// A WebSocket close status code (RFC 6455, section 7.4, and the IANA registry).
package struct WebSocketCloseCode: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
  package let rawValue: UInt16

  package init(rawValue: UInt16) { self.rawValue = rawValue }

  package static let normal = Self(rawValue: 1000)
  /// The server is shutting down, or the browser has navigated away from the page.
  package static let goingAway = Self(rawValue: 1001)
  package static let protocolError = Self(rawValue: 1002)
  /// The endpoint cannot accept this type of data, such as binary when it supports only text.
  package static let unsupportedData = Self(rawValue: 1003)
  /// The peer's Close frame had no status code.
  package static let none = Self(rawValue: 1005)
  /// The connection ended without a Close frame.
  package static let abnormal = Self(rawValue: 1006)
  /// A text message was not valid UTF-8.
  package static let invalidText = Self(rawValue: 1007)
  package static let policyViolation = Self(rawValue: 1008)
  package static let messageTooBig = Self(rawValue: 1009)
  package static let internalError = Self(rawValue: 1011)
  package static let tryAgainLater = Self(rawValue: 1013)

  /// Whether the code is allowed in a Close frame. The allowed codes are the registered ones, and 3000 to 4999 for
  /// libraries and applications. The exceptions are 1004, which is reserved, and 1005, 1006 and 1015, which an endpoint
  /// may only report to its own application.
  package var mayBeSent: Bool {
    switch rawValue {
    case 1000...1003, 1007...1014, 3000...4999: true
    default: false
    }
  }

  package var description: String { String(rawValue) }
}
