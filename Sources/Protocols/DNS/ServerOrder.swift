import Clockwork

/// Chooses the name server that a query is sent to first. By default that is the first server in resolv.conf. With
/// `options rotate`, the servers take turns. A server that has stopped responding is demoted: new queries avoid it for
/// `DNSLimits.demotionPeriod`.
struct ServerOrder {
  /// The time of each server's latest response, by server index.
  private var lastResponse: [Instant]
  /// The time at which each server's demotion ends, by server index.
  private var demotedUntil: [Instant]
  private let rotates: Bool
  /// The index of the server to use unless it is demoted. It is always 0 without `options rotate`.
  private var preferredIndex = 0

  init(_ settings: ResolvConf) {
    lastResponse = Array(repeating: .zero, count: settings.servers.count)
    demotedUntil = lastResponse
    rotates = settings.rotates
  }

  /// Returns the index of the server that a new query starts with. With `options rotate`, each call advances the
  /// rotation.
  mutating func chooseServer(at now: Instant) -> Int {
    let count = demotedUntil.count
    if rotates { preferredIndex = (preferredIndex + 1) % count }
    // Skip a demoted server only if another server has responded more recently and is not demoted itself. If no server
    // has, the timeout that led to the demotion may have been caused by the queried name rather than by the server.
    guard now < demotedUntil[preferredIndex] else { return preferredIndex }
    return (0..<count).first { demotedUntil[$0] <= now && lastResponse[$0] > lastResponse[preferredIndex] }
      ?? preferredIndex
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
