import TLS

/// The TLS session tickets of one server, which spare later connections most of the handshake.
struct SessionTickets {
  /// That of the latest dial. It changes with the CA file, and tickets are valid only for the context that got them.
  private(set) var context: TLSContext?
  /// The newest is last.
  private var tickets: [TLSTicket] = []

  /// A ticket is used once, unless it is the only one (RFC 8446, appendix C.4).
  mutating func take(for context: TLSContext) -> TLSTicket? {
    if context !== self.context { (self.context, tickets) = (context, []) }
    return tickets.count > 1 ? tickets.removeLast() : tickets.last
  }

  mutating func store(_ new: [TLSTicket], for context: TLSContext) {
    guard context === self.context else { return }
    tickets += new
    if tickets.count > ClientLimits.tickets { tickets.removeFirst(tickets.count - ClientLimits.tickets) }
  }
}
