/// What one request revealed about its host.
package enum HostOutcome: Sendable {
  /// `latency` runs from writing the request to the end of the response head.
  case response(status: Int, latency: Duration, quotas: [Quota] = [])
  case connectionFailed
  case timedOut
  /// Cancelled, or failed for a reason that says nothing about the host.
  case abandoned
}
