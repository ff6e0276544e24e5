package import HTTP

/// Decides when a request may go to its host. The client consults it for every hop: the first request, each redirect
/// and each resend. All calls and callbacks happen on the client's event loop.
package protocol RequestGate: AnyObject, Sendable {
  /// Nil if nothing limits or observes this hop.
  ///
  /// - Parameter host: the lowercase host of the hop's URL, never that of a proxy; IPv6 without brackets.
  func permit(host: String, port: UInt16) -> (any RequestPermit)?
}

/// One hop's passage through a `RequestGate`. Time spent waiting here counts toward no timeout.
///
/// A method that returns false calls `resume` once, in a later turn, unless `finish` comes first. The step is granted
/// by then, so the client does not repeat the call.
package protocol RequestPermit: AnyObject {
  /// Whether the hop may take a connection slot. Called after DNS resolution.
  func admit(orResume resume: @escaping () -> Void) -> Bool
  /// Whether the request may be written. Called once the connection is ready, or before libcurl takes the hop.
  func clearToSend(orResume resume: @escaping () -> Void) -> Bool
  /// The request is being written.
  func didSend()
  /// Called exactly once, in any state, before the hop's connection slot passes to another request.
  func finish(_ outcome: HopOutcome)
}

package enum HopOutcome: Sendable {
  /// `latency` runs from writing the request to the end of the response head.
  case response(status: Int, headers: HTTPHeaders, latency: Duration)
  /// The connection was refused, could not be established in time, or broke before a response.
  case connectionFailed
  case timedOut
  /// Cancelled, or failed for a reason that says nothing about the host.
  case abandoned
}
