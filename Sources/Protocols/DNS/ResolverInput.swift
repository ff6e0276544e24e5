/// One caller's wait for one name. The shell numbers them.
package struct WaiterID: Hashable, Sendable {
  package let number: Int

  package init(_ number: Int) { self.number = number }
}

package enum ResolverInput: Sendable {
  /// Groups take turns when lookups are queued.
  case lookUp(WaiterID, host: String, group: UInt64)
  case cancel(WaiterID)
  /// A message with this id arrived on the socket that the query was sent from.
  case received([UInt8], id: UInt16)
  case undeliverable(id: UInt16, LookupFailure)
  /// Follows each `askSystem` exactly once.
  case systemResponded(host: String, Resolution)
  case configure(ResolverConfiguration)
  /// `nextDeadline` has come.
  case tick
}

package enum ResolverEffect: Equatable, Sendable {
  case send([UInt8], id: UInt16, to: NameServer, overTCP: Bool)
  /// No response with this id is expected any more. Follows each `send` exactly once.
  case forget(id: UInt16)
  /// Call `getaddrinfo`.
  case askSystem(host: String)
  case finish(WaiterID, Resolution)
}
