import Clockwork

/// Chooses the name server that a query is sent to first: the first one that is not down or, with `options rotate`,
/// each one in turn.
struct ServerOrder {
  private var lastResponse: [Instant]
  private var demotedUntil: [Instant]
  private let rotates: Bool
  private var turn = 0

  init(_ settings: ResolvConf) {
    lastResponse = Array(repeating: .zero, count: settings.servers.count)
    demotedUntil = lastResponse
    rotates = settings.rotates
  }

  mutating func first(at now: Instant) -> Int {
    let count = demotedUntil.count
    if rotates { turn = (turn + 1) % count }
    // Switch only to a server that has responded more recently than the demoted one. If none has, the timeout may have
    // been caused by the name rather than the server.
    guard now < demotedUntil[turn] else { return turn }
    return (0..<count).first { demotedUntil[$0] <= now && lastResponse[$0] > lastResponse[turn] } ?? turn
  }

  mutating func recordResponse(_ server: Int, at now: Instant) {
    lastResponse[server] = now
    demotedUntil[server] = .zero
  }

  /// Records that a query got no response within `timeout`. The server is demoted only if it responded to no other
  /// query in that time either.
  mutating func recordTimeout(_ server: Int, after timeout: Duration, at now: Instant) {
    if now - lastResponse[server] >= timeout { demotedUntil[server] = now + DNSLimits.demotionPeriod }
  }
}
