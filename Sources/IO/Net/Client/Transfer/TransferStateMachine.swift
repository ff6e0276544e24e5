import Clockwork

/// The state machine of an `HTTPTransfer`, which is an HTTP request in progress, including its redirects. It decides
/// the next step, whether the timeouts are running, and whether the request may be resent.
///
/// Every hop (the first request, a redirect or the reply to a Digest challenge) goes through the same phases:
///
///     resolving → awaitingAdmission → awaitingSlot → awaitingConnection → [connecting]
///       → awaitingSendPermission → exchanging
///
/// The request's `RequestGate`, such as a rate limiter, is consulted twice: in `awaitingAdmission` for permission to
/// proceed, and in `awaitingSendPermission` for permission to send. In `awaitingSlot`, the hop waits until the limits
/// on requests in flight allow it. In `exchanging`, the request is sent and the response is read, either by the
/// built-in HTTP/1.1 engine (the client's own HTTP implementation) or by libcurl.
///
/// Most inputs report that a step has completed, and the returned action names the next step. `HTTPTransfer` reports
/// `blocked` only when a step cannot complete immediately. `clock`, which tracks the timeouts, can stop only on that
/// input, so a request that never waits never stops it.
struct TransferStateMachine {
  enum Phase {
    case created, resolving, awaitingAdmission, awaitingSlot, awaitingConnection, connecting, awaitingSendPermission,
      exchanging
    /// The connection closed while the transfer was waiting for permission to send. The transfer keeps waiting, and
    /// requests another connection once it has the permission.
    case awaitingSendPermissionDisconnected
    /// The transfer has failed, but cannot notify its owner (the caller that started it) yet, because libcurl, the
    /// HTTP/1.1 parser or the code that started the transfer is still on the call stack.
    case aborting
    case ended
  }

  enum Input {
    case start, resolved, admitted, slotGranted, dialStarted, connectionAssigned, sendPermitted
    /// The current step has to wait in one of the client's queues.
    case blocked
    /// The response body was paused because the memory budget for bodies was exhausted, and may now resume.
    case unblocked
    /// The connection closed before any of the response arrived.
    case connectionLost(wasReused: Bool, wasSent: Bool, isIdempotent: Bool)
    /// The server refused HTTP/1.1 during the TLS handshake (ALPN), so the hop must fall back to libcurl.
    case http1Refused
    /// The response requires a follow-up request. `mayHaveBeenProcessed` is whether the server may have processed the
    /// request that got this response: true for a redirect, and false for a Digest challenge.
    case nextHop(mayHaveBeenProcessed: Bool)
    case abort, end
  }

  enum Action: Equatable {
    case none, resolve, requestAdmission, requestSlot, requestConnection, requestPermissionToSend, send
    case fail(ConnectionLoss)
  }

  /// The reason why a request is not resent after its connection was lost:
  /// - `newConnectionClosed`: the connection was new, so the loss was not caused by a stale keep-alive connection.
  /// - `notIdempotent`: the request was already sent, and sending it again could repeat its effect.
  enum ConnectionLoss { case newConnectionClosed, notIdempotent }

  private(set) var phase = Phase.created
  /// The queue that the transfer is waiting in, if any.
  private(set) var wait: RequestWait?
  /// Whether a server may have processed the request when it was sent earlier, in this hop or a previous one.
  private(set) var mayHaveBeenProcessed = false
  /// Whether the next attempt must use a new connection. Set after a reused connection is lost. The loss of a new
  /// connection is final, so a request that crashes its server is resent only once, rather than once per idle
  /// connection.
  private(set) var needsNewConnection = false
  /// Whether the `RequestGate` has permitted the current hop to send. If the connection is lost before the request is
  /// sent, the permission carries over to the next connection.
  private var isClearedToSend = false
  private var excludesQueueTime = false
  var clock: TransferClock

  init(clock: TransferClock) { self.clock = clock }

  var isActive: Bool { phase != .aborting && phase != .ended }

  /// Excludes the time spent in any queue from the timeouts. By default, the clock stops only while the memory budget
  /// pauses the response body.
  mutating func excludeQueueTimeFromTimeouts() { excludesQueueTime = true }

  /// Records that a server may have processed the request. Used, for example, when libcurl resends the request on its
  /// own, or when the HTTP/1.1 engine hands the response over to libcurl.
  mutating func recordTransmission() { mayHaveBeenProcessed = true }

  mutating func handle(_ input: Input, at now: Instant) -> Action {
    switch (phase, input) {
    case (.ended, _): return .none
    case (_, .end): return enter(.ended, .none, at: now)
    case (.aborting, _): return .none
    case (_, .abort): return enter(.aborting, .none, at: now)
    case (_, .blocked): return block(at: now)
    case (.created, .start): return enter(.resolving, .resolve, at: now)
    case (.resolving, .resolved): return enter(.awaitingAdmission, .requestAdmission, at: now)
    case (.awaitingAdmission, .admitted): return enter(.awaitingSlot, .requestSlot, at: now)
    case (.awaitingSlot, .slotGranted), (.connecting, .http1Refused):
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.awaitingConnection, .dialStarted), (.connecting, .dialStarted): return enter(.connecting, .none, at: now)
    case (.awaitingConnection, .connectionAssigned), (.connecting, .connectionAssigned):
      return isClearedToSend
        ? enter(.exchanging, .send, at: now) : enter(.awaitingSendPermission, .requestPermissionToSend, at: now)
    case (.awaitingSendPermission, .sendPermitted):
      isClearedToSend = true
      return enter(.exchanging, .send, at: now)
    // Servers routinely close a connection on which no request arrives. If the transfer reconnected now, the new
    // connection would be idle and get closed too, and this could repeat forever. It therefore reconnects only after it
    // has permission to send.
    case (.awaitingSendPermission, .connectionLost):
      phase = .awaitingSendPermissionDisconnected
      return .none
    case (.awaitingSendPermissionDisconnected, .sendPermitted):
      isClearedToSend = true
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.exchanging, .unblocked): return enter(.exchanging, .none, at: now)
    case (.exchanging, .connectionLost(let wasReused, let wasSent, let isIdempotent)):
      mayHaveBeenProcessed = mayHaveBeenProcessed || wasSent
      guard wasReused else { return .fail(.newConnectionClosed) }
      guard isIdempotent || !wasSent else { return .fail(.notIdempotent) }
      needsNewConnection = true
      isClearedToSend = !wasSent
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.exchanging, .nextHop(let hopMayHaveBeenProcessed)):
      mayHaveBeenProcessed = mayHaveBeenProcessed || hopMayHaveBeenProcessed
      needsNewConnection = false
      isClearedToSend = false
      return enter(.resolving, .resolve, at: now)
    default: preconditionFailure("a transfer in the phase \(phase) got the input \(input)")
    }
  }

  private mutating func enter(_ next: Phase, _ action: Action, at now: Instant) -> Action {
    phase = next
    if wait.take() != nil { clock.resume(at: now) }
    return action
  }

  private mutating func block(at now: Instant) -> Action {
    switch phase {
    case .resolving: wait = .dns
    case .awaitingAdmission, .awaitingSendPermission, .awaitingSendPermissionDisconnected: wait = .gate
    case .awaitingSlot, .awaitingConnection, .connecting: wait = .connection
    case .exchanging: wait = .memory
    case .created, .aborting, .ended: preconditionFailure("a transfer in the phase \(phase) is blocked")
    }
    if excludesQueueTime || wait == .memory { clock.stop(at: now) }
    return .none
  }
}
