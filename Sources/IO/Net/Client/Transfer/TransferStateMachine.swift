import Clockwork

/// The life of one transfer: what it needs next, whether its timeout is running, and whether it may be resent.
///
/// Every hop (the first request, a redirect, the reply to a digest challenge) takes the same path:
///
///     resolving → awaitingAdmission → awaitingSlot → awaitingConnection → [connecting] → awaitingStart → exchanging
///
/// Each input names the step that has completed, and the returned action names the next one. The shell reports
/// `blocked` when a step cannot complete at once, so a request that never waits never touches its clock.
struct TransferStateMachine {
  enum Phase {
    case created, resolving, awaitingAdmission, awaitingSlot, awaitingConnection, connecting, awaitingStart, exchanging
    /// Its connection closed while it was waiting at the gate.
    case awaitingStartUnconnected
    /// It has failed, but an engine or its creator is still on the stack.
    case aborting
    case ended
  }

  enum Input {
    case start, resolved, admitted, slotGranted, dialStarted, connectionAssigned, startGranted
    /// The current step has to wait in one of the client's queues.
    case blocked
    /// The memory budget lets the body continue.
    case unblocked
    /// The connection closed before any of the response arrived.
    case connectionLost(wasReused: Bool, wasSent: Bool, isIdempotent: Bool)
    /// The server refused HTTP/1.1 during the handshake, so libcurl has to take the hop.
    case protocolRefused
    /// The response asks for another request. A digest challenge, unlike a redirect, means that nothing was executed.
    case nextHop(mayHaveActed: Bool)
    case abort, end
  }

  enum Action: Equatable {
    case none, resolve, requestAdmission, requestSlot, requestConnection, requestStart, send
    case fail(Loss)
  }

  enum Loss { case newConnectionClosed, notIdempotent }

  private(set) var phase = Phase.created
  /// The queue that it is waiting in.
  private(set) var wait: RequestWait?
  /// Whether an earlier transmission, of this hop or a previous one, may have been executed.
  private(set) var mayHaveActed = false
  /// Set after a reused connection died, so that a request which crashes its server is resent only once.
  private(set) var needsNewConnection = false
  /// Whether the gate has granted a start that no transmission has used up.
  private var hasStart = false
  private var excludesWaits = false
  var clock: TransferClock

  init(clock: TransferClock) { self.clock = clock }

  var isActive: Bool { phase != .aborting && phase != .ended }

  /// Stops the clock in every queue. Otherwise it stops only while the memory budget pauses the body.
  mutating func excludeWaits() { excludesWaits = true }

  /// For an engine that resends by itself, or hands the response to the other engine.
  mutating func recordTransmission() { mayHaveActed = true }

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
    case (.awaitingSlot, .slotGranted), (.connecting, .protocolRefused):
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.awaitingConnection, .dialStarted), (.connecting, .dialStarted): return enter(.connecting, .none, at: now)
    case (.awaitingConnection, .connectionAssigned), (.connecting, .connectionAssigned):
      return hasStart ? enter(.exchanging, .send, at: now) : enter(.awaitingStart, .requestStart, at: now)
    case (.awaitingStart, .startGranted):
      hasStart = true
      return enter(.exchanging, .send, at: now)
    // Servers close a connection that stays silent, which is not their fault. Dialling again now could go on forever.
    case (.awaitingStart, .connectionLost):
      phase = .awaitingStartUnconnected
      return .none
    case (.awaitingStartUnconnected, .startGranted):
      hasStart = true
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.exchanging, .unblocked): return enter(.exchanging, .none, at: now)
    case (.exchanging, .connectionLost(let wasReused, let wasSent, let isIdempotent)):
      mayHaveActed = mayHaveActed || wasSent
      guard wasReused else { return .fail(.newConnectionClosed) }
      guard isIdempotent || !wasSent else { return .fail(.notIdempotent) }
      (needsNewConnection, hasStart) = (true, !wasSent)
      return enter(.awaitingConnection, .requestConnection, at: now)
    case (.exchanging, .nextHop(let hopMayHaveActed)):
      (mayHaveActed, needsNewConnection, hasStart) = (mayHaveActed || hopMayHaveActed, false, false)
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
    case .awaitingAdmission, .awaitingStart, .awaitingStartUnconnected: wait = .gate
    case .awaitingSlot, .awaitingConnection, .connecting: wait = .connection
    case .exchanging: wait = .memory
    case .created, .aborting, .ended: preconditionFailure("a transfer in the phase \(phase) is blocked")
    }
    if excludesWaits || wait == .memory { clock.stop(at: now) }
    return .none
  }
}
