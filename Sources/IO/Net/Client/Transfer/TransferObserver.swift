package import Messages

/// Observes a transfer as it moves through the client's queues. The timeouts of an observed transfer are paused while
/// it waits in a queue.
package protocol TransferObserver: AnyObject {
  /// Called when the transfer enters or leaves a queue; nil means that it is not waiting. In the last call before the
  /// transfer ends, `new` is nil.
  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?)
  /// Called when a hop has left the queues and is about to dial or take a connection. Returning false cancels the
  /// transfer.
  func transferMayStart() -> Bool
  /// The secrets that a redirect must not carry outside their `CredentialScope`.
  var masks: [SecretMask] { get }
}

/// The queue in which a transfer waits.
package enum RequestWait: Sendable {
  case dns, gate, connection
  /// The response body is paused because the memory budget is exhausted.
  case memory
}
