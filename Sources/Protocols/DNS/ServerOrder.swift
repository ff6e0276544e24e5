import Clockwork

/// Which name server a query starts with: the first that is not down, or each in turn with `options rotate`.
struct ServerOrder {
  private var lastResponse: [Instant]
  private var demotedUntil: [Instant]
  private let rotates: Bool
  private var turn = 0

  init(_ settings: ResolvConf) {
    lastResponse = Array(repeating: .zero, count: settings.servers.count)
    (demotedUntil, rotates) = (lastResponse, settings.rotates)
  }

  mutating func first(at now: Instant) -> Int {
    let count = demotedUntil.count
    if rotates { turn = (turn + 1) % count }
    // A server that is as silent as the demoted one is no better: the name may be at fault.
    guard now < demotedUntil[turn] else { return turn }
    return (0..<count).first { demotedUntil[$0] <= now && lastResponse[$0] > lastResponse[turn] } ?? turn
  }

  mutating func responded(_ server: Int, at now: Instant) {
    (lastResponse[server], demotedUntil[server]) = (now, .zero)
  }

  /// A query got no response for `timeout`. The server is down only if no other query got one either.
  mutating func timedOut(_ server: Int, after timeout: Duration, at now: Instant) {
    if now - lastResponse[server] >= timeout { demotedUntil[server] = now + DNSLimits.demotion }
  }
}
