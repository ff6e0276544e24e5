package import Messages

/// Observes a transfer as it moves through the client's queues. The timeouts of an observed transfer are paused while
/// it waits in a queue.
package protocol TransferObserver: AnyObject {
  /// Called when the transfer enters or leaves a queue. `old` is nil if the transfer was not waiting, and `new` is nil
  /// if it no longer is. In the last call before the transfer ends, `new` is nil.
  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?)
  /// Called when a request of the transfer (the first, a redirect or an authentication retry) has left the queues and
  /// is about to dial or take a connection. Returning false cancels the transfer.
  func transferMayStart() -> Bool
  /// The secrets that must not be sent to another origin when a redirect is followed (see `CredentialScope`).
  var masks: [SecretMask] { get }
}

/// What a queued transfer is waiting for: a DNS lookup, its `RequestGate` (such as a rate limiter), a connection, or
/// memory.
package enum RequestWait: Sendable {
  case dns, gate, connection
  /// The response body is paused because the memory budget is exhausted.
  case memory
}
