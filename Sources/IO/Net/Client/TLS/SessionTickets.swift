import TLS

/// A cache of one server's TLS session tickets, which let later connections resume a session instead of doing a full
/// handshake. Each of the HTTP client's HTTP/1.1 connection pools has one.
struct SessionTickets {
  /// The TLS context of the latest connection attempt. The client creates a new context when the CA file changes, and a
  /// ticket is valid only with the context that received it.
  private(set) var context: TLSContext?
  /// The cached tickets, newest last.
  private var tickets: [TLSTicket] = []

  /// Returns the newest ticket, or nil if there is none. If `context` differs from the previous call's, all tickets are
  /// discarded first.
  ///
  /// The returned ticket is removed, because a ticket should be used only once (RFC 8446, appendix C.4). The exception
  /// is the only remaining ticket, which stays cached and may be reused.
  mutating func take(for context: TLSContext) -> TLSTicket? {
    if context !== self.context {
      self.context = context
      tickets = []
    }
    return tickets.count > 1 ? tickets.removeLast() : tickets.last
  }

  /// Adds tickets, and drops the oldest ones beyond the limit. Does nothing if `context` is no longer the current one.
  mutating func store(_ new: [TLSTicket], for context: TLSContext) {
    guard context === self.context else { return }
    tickets += new
    if tickets.count > ClientLimits.maxSessionTickets {
      tickets.removeFirst(tickets.count - ClientLimits.maxSessionTickets)
    }
  }
}
