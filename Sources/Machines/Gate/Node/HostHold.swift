import Clockwork

/// A wait that the host itself has asked for, and that no limit of the user explains.
package struct HostHold: Equatable, Sendable {
  package enum Cause: String, Sendable {
    case retryAfter = "retry_after"
    case quota
  }

  package let cause: Cause
  package let remaining: Duration
}
