package import Clockwork

extension Swim {
  /// An action that the `Swim` state machine asks its I/O shell to perform. The shell performs effects in order; see
  /// `Swim` for the contract.
  package enum Effect: Sendable, Equatable {
    /// Send these messages in one datagram. They fit in `Configuration.packetBytes`, including the shell's overhead.
    case send([Message], to: Address)
    /// Connect, send this state and read one response, then report `pushPullResponseReceived` or `exchangeFailed`. The
    /// state machine enforces the timeout.
    case openPushPull(OutgoingExchange, to: Address, PushPull)
    /// Connect, send this ping and read one response, then report `streamAckReceived` or `exchangeFailed`. The state
    /// machine enforces the timeout.
    case openStreamPing(OutgoingExchange, to: Address, Ping)
    /// Close an outgoing stream and report no further input for it.
    case cancel(OutgoingExchange)
    /// Send this response on an incoming stream, then close the stream.
    case reply(IncomingExchange, Reply)
    /// Close an incoming stream without a response.
    case close(IncomingExchange)
    /// Set the single wake-up timer, replacing its previous deadline.
    case wake(at: Instant)
    case event(MemberEvent)
    /// An input, or one of its messages, had no effect for the given reason.
    case ignored(IgnoreReason)
    /// The graceful leave is complete, so the sockets may be closed.
    case left
  }

  /// The response to a request on an incoming stream.
  package enum Reply: Sendable, Equatable {
    case pushPull(PushPull)
    case ack(Ack)
  }
}

/// A membership change or problem that the state machine reports to the application.
package enum MemberEvent: Sendable, Equatable {
  /// A member was seen for the first time, or is alive again after it died or left.
  case joined(Member)
  /// A member's metadata or address changed.
  case updated(Member)
  case suspected(Member)
  /// A suspect member refuted the suspicion and is alive again.
  case refuted(Member)
  /// A member was declared dead by the member named `by`, which need not be one of those that suspected it.
  case died(Member, by: String)
  /// A member left gracefully.
  case left(Member)
  /// A dead or left member is no longer listed, because an hour has passed or its tombstone was evicted at the limit.
  case reaped(Member)
  /// A process at `conflicting` uses the name of the member at `existing`, which may be the local member. Reported at
  /// most once a minute per name.
  case nameConflict(name: String, existing: Swim.Address, conflicting: Swim.Address)
  /// A member acks pings over TCP but not over UDP, so UDP traffic is blocked or lost. Reported at most once a minute
  /// per member.
  case unreachableByDatagram(Member)
  /// A push/pull was not merged, because a member in the local or remote state uses a protocol version that not all
  /// alive members support. Reported at most once a minute.
  case versionMismatch(with: Swim.Address?, reason: String)
  /// The local member is alone and no join address led to a cluster. Reported after the first failure, then once a
  /// minute. `seconds` is the time since the first attempt.
  case joinFailing(addresses: [Swim.Address], reason: String, seconds: Int)
  /// The local member was alone and has joined through this address, on the first attempt or after `joinFailing`.
  case joinSucceeded(through: Swim.Address)
}

/// The reason why an input, or one of its messages, had no effect.
package enum IgnoreReason: Sendable, Hashable, CaseIterable {
  case notStarted, alreadyStarted, leaving, nothingToDo
  /// In order: a ping addressed to another name, an ack or nack with a sequence number that is not pending, and the
  /// result of an exchange that is not pending.
  case pingForAnother, unknownSequence, unknownExchange
  /// A message about an unknown member, or one with stale or duplicate information.
  case unknownMember, oldIncarnation, alreadyKnown, notAlive
  case nameConflict, unusableName, unusableVersions
  /// In order: an alive message or metadata too large to gossip, a full member table, and too many relayed pings.
  case tooLarge, tableFull, tooManyRelays
  /// A message about the local member carries the maximum incarnation number, so it cannot be refuted.
  case incarnationExhausted
  case userMessage
}
