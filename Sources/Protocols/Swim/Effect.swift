package import Clockwork

extension Swim {
  /// An action that `Swim`, the cluster membership state machine, requests from its I/O shell, the caller that owns the
  /// sockets and the clock. The shell performs effects in order; see `Swim` for the contract.
  ///
  /// An `OutgoingExchange` or `IncomingExchange` identifies a TCP stream, which carries one request and its response.
  /// In a push/pull, both of those are member lists.
  package enum Effect: Sendable, Equatable {
    /// Send these messages in one datagram. Encoded with `Packet.encode(_:within:)`, they fit in
    /// `Configuration.payloadBytes`.
    case send([Message], to: Address)
    /// Connect over TCP, send this member list and read one response. Then report `Input.pushPullResponseReceived` or
    /// `Input.exchangeFailed`. The state machine enforces the timeout.
    case openPushPull(OutgoingExchange, to: Address, PushPull)
    /// Connect over TCP, send this ping and read one response. Then report `Input.streamAckReceived` or
    /// `Input.exchangeFailed`. The state machine enforces the timeout.
    case openStreamPing(OutgoingExchange, to: Address, Ping)
    /// Close an outgoing stream and report no further input for it.
    case cancel(OutgoingExchange)
    /// Send this response on an incoming stream, then close the stream.
    case reply(IncomingExchange, Reply)
    /// Close an incoming stream without a response.
    case close(IncomingExchange)
    /// Set the shell's single wake-up timer, replacing its previous deadline. When it fires, report `Input.wake`.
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
  /// The metadata of an alive or suspect member changed.
  case updated(Member)
  case suspected(Member)
  /// A suspect member (one that failed a liveness probe) refuted the suspicion and is alive again.
  case refuted(Member)
  /// A member was declared dead. `by` names the member that declared it so, which need not be in `Member.suspectedBy`.
  case died(Member, by: String)
  /// A member left gracefully.
  case left(Member)
  /// A dead or left member was dropped from the member list, because an hour has passed or because more than
  /// `Limits.maxTombstones` such members had accumulated.
  case reaped(Member)
  /// A process at `conflicting` uses the name of the member at `existing`, which may be the local member. Reported at
  /// most once a minute per name.
  case nameConflict(name: String, existing: Swim.Address, conflicting: Swim.Address)
  /// A member acks pings over TCP but not over UDP, so UDP traffic is blocked or lost. Reported at most once a minute
  /// per member.
  case unreachableByDatagram(Member)
  /// A push/pull was not merged, because a member in the local or the peer's member list uses a protocol version that
  /// some alive member does not support. Reported at most once a minute.
  case versionMismatch(with: Swim.Address?, reason: String)
  /// The local member knows no live peer, and no seed address (from `Input.join`) led to a cluster. Reported after the
  /// first failure, then once a minute. `seconds` is the time since the first attempt.
  case joinFailing(addresses: [Swim.Address], reason: String, seconds: Int)
  /// The local member had no live peer and has joined through this seed address. Reported whether or not `joinFailing`
  /// was reported before.
  case joinSucceeded(through: Swim.Address)
}

/// The reason why an input, or one of its messages, had no effect.
package enum IgnoreReason: Sendable, Hashable, CaseIterable {
  /// The input does not apply at this time:
  /// - `notStarted`, `alreadyStarted`: it came before `Input.start`, or is a second `Input.start`.
  /// - `leaving`: the local member is leaving the cluster or has left.
  /// - `nothingToDo`: it is valid, but calls for no action.
  case notStarted, alreadyStarted, leaving, nothingToDo
  /// The input does not match the local member or any of its pending requests:
  /// - `pingForAnother`: a ping is addressed to another member's name.
  /// - `unknownSequence`: an ack or nack has a sequence number that is not pending.
  /// - `unknownExchange`: a response or failure belongs to a TCP request that is not pending.
  case pingForAnother, unknownSequence, unknownExchange
  /// The input does not change the state of the member that it is about:
  /// - `unknownMember`: that member is not in the member table.
  /// - `oldIncarnation`: the message's incarnation number is stale.
  /// - `alreadyKnown`: the input repeats what the local member knows.
  /// - `notAlive`: a suspect message is about a member that is already dead or has left.
  case unknownMember, oldIncarnation, alreadyKnown, notAlive
  /// The message is rejected:
  /// - `nameConflict`: the member's name is in use at another address.
  /// - `unusableName`: a name is empty or too long.
  /// - `unusableVersions`: the protocol versions are invalid or incompatible.
  case nameConflict, unusableName, unusableVersions
  /// A limit is exceeded:
  /// - `tooLarge`: an alive message or the local metadata is too large to gossip.
  /// - `tableFull`: the member table is full.
  /// - `tooManyRelays`: too many pings for other members' indirect probes are pending.
  case tooLarge, tableFull, tooManyRelays
  /// The local incarnation number would overflow, so the local member cannot refute a message about itself or announce
  /// new metadata.
  case incarnationExhausted
  /// The message is an application-defined payload (`Message.user`), which the state machine does not use.
  case userMessage
}
