import TLS

/// A cache of one server's TLS session tickets, which let later connections resume a session instead of doing a full
/// handshake.
struct SessionTickets {
  /// The TLS context of the latest connection attempt. The client creates a new context when the CA file changes, and a
  /// ticket is valid only with the context that received it.
  private(set) var context: TLSContext?
  /// The cached tickets, newest last.
  private var tickets: [TLSTicket] = []

  /// Returns the newest ticket, after discarding all tickets if `context` has changed. A ticket is used only once (RFC
  /// 8446, appendix C.4), unless it is the last one left.
  mutating func take(for context: TLSContext) -> TLSTicket? {
    if context !== self.context {
      self.context = context
      tickets = []
    }
    return tickets.count > 1 ? tickets.removeLast() : tickets.last
  }

  mutating func store(_ new: [TLSTicket], for context: TLSContext) {
    guard context === self.context else { return }
    tickets += new
    if tickets.count > ClientLimits.maxSessionTickets {
      tickets.removeFirst(tickets.count - ClientLimits.maxSessionTickets)
    }
  }
}
