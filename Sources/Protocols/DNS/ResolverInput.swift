/// Identifies one caller's pending lookup of one host name. The I/O layer assigns the numbers.
package struct WaiterID: Hashable, Sendable {
  package let number: Int

  package init(_ number: Int) { self.number = number }
}

/// An event that the I/O layer passes to `ResolverMachine`.
package enum ResolverInput: Sendable {
  /// Requests a lookup. The caller chooses `group`. Queued lookups start in round-robin order across groups, so that
  /// one group cannot starve the others.
  case lookUp(WaiterID, host: String, group: UInt64)
  case cancel(WaiterID)
  /// A message with this query ID arrived on the socket that the query was sent from.
  case received([UInt8], id: UInt16)
  /// The query with this ID could not be sent, or its socket reported an error.
  case undeliverable(id: UInt16, LookupFailure)
  /// `getaddrinfo` returned. The I/O layer must pass this input exactly once for each `resolveWithSystem` effect.
  case systemResponded(host: String, Resolution)
  case configure(ResolverConfiguration)
  /// `ResolverMachine.nextDeadline` has been reached.
  case tick
}

/// An action that `ResolverMachine` needs the I/O layer to perform.
package enum ResolverEffect: Equatable, Sendable {
  case send([UInt8], id: UInt16, to: NameServer, overTCP: Bool)
  /// Stop waiting for a response with this ID. The machine emits this effect exactly once for each `send`.
  case forget(id: UInt16)
  /// Call `getaddrinfo`.
  case resolveWithSystem(host: String)
  /// Deliver the result to this caller.
  case finish(WaiterID, Resolution)
}
