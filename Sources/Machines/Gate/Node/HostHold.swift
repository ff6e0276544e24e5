import Clockwork

/// A wait that the host itself has requested, by `Retry-After` or an exhausted quota, as opposed to one that the user's
/// limit imposes.
package struct HostHold: Equatable, Sendable {
  package enum Cause: String, Sendable {
    case retryAfter = "retry_after"
    case quota
  }

  package let cause: Cause
  package let remaining: Duration
}
