package import Messages

/// Follows a transfer through the client's queues. The transfer's timeout does not run while it waits in one.
package protocol TransferObserver: AnyObject {
  /// Nil means that the transfer is not waiting. The last call before its end has `new` nil.
  func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?)
  /// A hop has left the queues, and is about to dial or take a connection. Returning false cancels the transfer.
  func transferMayStart() -> Bool
  /// The secrets that must not follow a redirect out of their `CredentialScope`.
  var masks: [SecretMask] { get }
}

/// The queue in which a transfer waits.
package enum RequestWait: Sendable {
  case dns, gate, connection
  /// The memory budget has paused its body.
  case memory
}
