package import HTTP

/// An admission control hook, such as a rate limiter, that decides when `HTTPClient` may send a request to its host.
///
/// The client consults it for every hop, that is, for the initial request and for each redirect or authentication
/// retry. All calls and callbacks happen on the client's event loop.
package protocol RequestGate: AnyObject, Sendable {
  /// Returns the permit for a hop (see `RequestPermit` below), or nil if the gate neither limits the hop nor needs its
  /// outcome.
  ///
  /// - Parameter host: the lowercase host of the hop's URL, never that of a proxy. An IPv6 address has no brackets.
  func permit(host: String, port: UInt16) -> (any RequestPermit)?
}

/// The object through which the client asks a `RequestGate` whether one hop may proceed, and reports the hop's
/// progress. Holding a permit does not by itself allow sending. Time spent waiting for the gate does not count toward
/// any timeout.
///
/// If `admit` or `clearToSend` returns false, the hop waits. The permit must then call `resume` once, in a later
/// iteration of the event loop, unless the client has called `finish` first. Calling `resume` grants the permission, so
/// the client does not ask again.
package protocol RequestPermit: AnyObject {
  /// Returns whether the hop may acquire a connection slot. A hop with a slot counts toward the client's concurrency
  /// limits. This method is called after DNS resolution.
  func admit(orResume resume: @escaping () -> Void) -> Bool
  /// Returns whether the request may be written. The client has two HTTP implementations. With the built-in HTTP/1.1
  /// one, this method is called once the connection is ready. With libcurl, it is called before connecting.
  ///
  /// It is called again if the request has to be resent because its keep-alive connection turned out to be dead.
  func clearToSend(orResume resume: @escaping () -> Void) -> Bool
  /// Reports that the request is being written.
  func didSend()
  /// Reports the hop's outcome. The client calls it exactly once, even if the hop is still waiting for the gate. The
  /// call comes before the hop's connection slot passes to another request.
  func finish(_ outcome: HopOutcome)
}

/// The result of a hop, as reported to its `RequestPermit`.
package enum HopOutcome: Sendable {
  /// A response arrived. `latency` runs from writing the request to the end of the response head.
  case response(status: Int, headers: HTTPHeaders, latency: Duration)
  /// The connection was refused, could not be established in time, or broke before a response.
  case connectionFailed
  case timedOut
  /// The hop was canceled, or failed for a reason that says nothing about the host's health.
  case abandoned
}
