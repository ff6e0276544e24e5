package import Messages

/// Observes a transfer (an HTTP request in progress, with its redirects and authentication retries) as it moves through
/// `HTTPClient`'s queues. The code that runs a task uses it, for example, to learn what the task's request is waiting
/// for. The timeouts of an observed transfer are paused while it waits in a queue.
package protocol TransferObserver: AnyObject {
  /// Called when the transfer enters or leaves a queue. `old` is nil if the transfer was not waiting, and `new` is nil
  /// if it no longer is. In the last call before the transfer ends, `new` is nil.
  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?)
  /// Called when a request of the transfer (the first, a redirect or an authentication retry) has left the queues and
  /// is about to dial or take a connection. Returning false cancels the transfer.
  func transferMayStart() -> Bool
  /// Matchers for the secrets, such as tokens, that must not be sent to another origin when a redirect is followed (see
  /// `CredentialScope`).
  var masks: [SecretMask] { get }
}

/// What a queued transfer is waiting for: a DNS lookup, its `RequestGate` (such as a rate limiter), a connection, or
/// memory.
package enum RequestWait: Sendable {
  case dns, gate, connection
  /// The response body is paused because the memory limit that all response bodies share (`BodyBudget`) is reached.
  case memory
}
