extension Swim {
  /// Identifies a request and its response on a TCP stream that the local member (this process) opened. `Swim`, the
  /// cluster membership state machine, assigns the numbers and never reuses one.
  package struct OutgoingExchange: Hashable, Sendable {
    package let number: UInt64
    package init(number: UInt64) { self.number = number }
  }

  /// Identifies a request and its response on a TCP stream that a peer opened. The I/O shell (see `Input`) assigns the
  /// numbers.
  package struct IncomingExchange: Hashable, Sendable {
    package let number: UInt64
    package init(number: UInt64) { self.number = number }
  }

  /// An event or command for the `Swim` state machine. It comes from the I/O shell, the caller that owns the sockets
  /// and the clock. See `Swim` for the contract between the two.
  package enum Input: Sendable, Equatable {
    /// Starts the protocol. The shell sends it once, when the sockets are bound. Only `setMeta`, `join` and `leave`
    /// take effect before `start`.
    case start
    /// The deadline of the latest `.wake(at:)` effect has passed. Early or repeated wake-ups are harmless.
    case wake
    /// A datagram arrived from this address with these messages, in order.
    case datagram([Message], from: Address)
    /// Sending a datagram to this address failed with a local error (no buffer space, no route).
    case datagramSendFailed(to: Address)
    /// Sets the seed addresses (addresses of other members) to join the cluster through, replacing those of an earlier
    /// `join`. The local member's own address is skipped.
    case join([Address])
    /// Starts a single push/pull (an exchange of member lists over TCP) with the member at this address.
    case pushPullWith(Address)
    /// Asks the named suspect or dead member to prove that it is alive. The member is sent a suspect message and a
    /// ping, so that its refutation comes straight back with the ack. If `overStream` is true, a push/pull over TCP is
    /// started too, in case UDP does not reach that member.
    case challenge(String, overStream: Bool)
    /// A peer opened a stream and sent its state. A `.reply` or `.close` effect for the same exchange follows.
    case pushPullReceived(PushPull, exchange: IncomingExchange)
    /// A peer opened a stream and sent a ping. A `.reply` or `.close` effect for the same exchange follows.
    case streamPingReceived(Ping, exchange: IncomingExchange)
    /// The response to an `.openPushPull` arrived. The shell closes the stream itself.
    case pushPullResponseReceived(OutgoingExchange, PushPull)
    /// The response to an `.openStreamPing` arrived. The shell closes the stream itself.
    case streamAckReceived(OutgoingExchange, Ack)
    /// An outgoing stream failed to connect, broke, or carried an unexpected response. `reason` is human-readable, such
    /// as "connection refused".
    case exchangeFailed(OutgoingExchange, reason: String)
    /// Sets the local member's application metadata, at most `Limits.maxMetaBytes` bytes.
    case setMeta([UInt8])
    /// Leaves the cluster gracefully. The shell must keep running the state machine until `Effect.left`. That effect
    /// usually follows after about a second, and after `Limits.leaveTimeout` at the latest.
    case leave
    /// The event loop was delayed by this duration, so the local member may be too slow to detect failures reliably.
    case lagged(Duration)
  }
}
