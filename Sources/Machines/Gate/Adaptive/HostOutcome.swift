/// What one request revealed about its host.
package enum HostOutcome: Sendable {
  /// `latency` runs from writing the request to the end of the response head. `check` describes how to repeat the
  /// request as a health check, if that is safe.
  case response(status: Int, latency: Duration, quotas: [Quota] = [], check: HealthCheck? = nil)
  case connectionFailed
  case timedOut
  /// Cancelled, or failed for a reason that says nothing about the host.
  case abandoned
}
