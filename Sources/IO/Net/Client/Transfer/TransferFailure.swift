import Clockwork

/// The error messages for a failed transfer (an HTTP request, including its redirects). They are shared by the client's
/// two engines, that is, its HTTP implementations: the built-in HTTP/1.1 one and libcurl. Each message is printed after
/// the host name, so "its" in a message means "the host's".
enum TransferFailure {
  /// A snapshot of a transfer's progress, for timeout messages.
  struct Progress: CustomStringConvertible {
    let phase: TransferStateMachine.Phase
    let isSent: Bool
    // Whether the response is complete, but the server has not yet received the whole request body.
    let awaitsDelivery: Bool
    let status: Int?
    let bodyBytes: Int
    /// The 1-based number of the redirect whose response is being read. It is also set for a Digest challenge, and is
    /// nil for any other response.
    let redirectNumber: Int?

    var description: String {
      if phase == .resolving { return "its name is still being resolved" }
      if phase == .awaitingSlot { return "all connections are in use" }
      if awaitsDelivery { return bodyNotDelivered }
      if let status { return "received status \(status) and \(bodyBytes) bytes of the body" }
      if let redirectNumber { return "redirect \(redirectNumber) is in progress" }
      return isSent ? "the request was sent, but no response arrived" : "the connection is not established"
    }
  }

  static func timedOut(_ expiry: TransferClock.Expiry, _ progress: Progress) -> String {
    switch expiry {
    case .total(let timeout): "not completed within \(timeout.inSeconds) s: \(progress)"
    case .idle(let timeout): "no data received for \(timeout.inSeconds) s: \(progress)"
    }
  }

  static func notResent(_ method: String) -> String {
    "the server closed the kept-alive connection without a response, and \(method) is not sent twice"
  }

  static func closedBeforeResponse(_ reason: String?) -> String {
    reason.map { "the connection broke before a response: \($0)" }
      ?? "the server closed the connection without a response"
  }

  static func closedInBody(after bytes: Int, _ reason: String) -> String {
    "the connection broke after \(bytes) bytes of the body: \(reason)"
  }

  static let bodyNotDelivered =
    "the server responded before it had the whole request body, and did not receive the rest"
  static let closedInHead = "the server closed the connection in the middle of the response headers"
  static let headTooLarge = "its response headers are larger than \(ClientLimits.maxHeadBytes) bytes"
}
