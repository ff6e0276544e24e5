import Clockwork
import Swim

/// A test harness for one `Swim` state machine. It feeds in inputs, fires the timer on a simulated clock, and returns
/// the effects with their times.
struct Lab {
  var swim: Swim
  private(set) var now = Instant.zero + .seconds(1000)
  private(set) var wakeAt: Instant?

  static let home = Lab.address(0)

  static func address(_ number: Int) -> Swim.Address {
    Swim.Address(version4: 0x7f00_0001 + UInt32(number), port: 7946)
  }

  init(_ configuration: Swim.Configuration = .lan, seed: UInt64 = 1, started: Bool = true, meta: [UInt8] = []) {
    swim = Swim(name: "me", address: Self.home, meta: meta, configuration: configuration, seed: seed)
    if started { self(.start) }
  }

  /// Creates a started member with `others` peers named n1, n2 and so on, all alive at incarnation 1.
  init(_ configuration: Swim.Configuration = .lan, others: Int, seed: UInt64 = 1) {
    self.init(configuration, seed: seed)
    for number in 1...others { deliver(.alive(Self.alive(number))) }
  }

  static func alive(
    _ number: Int, _ incarnation: UInt32 = 1, meta: [UInt8] = [], versions: Versions? = .memberlistDefault
  ) -> Alive {
    Alive(incarnation: incarnation, node: "n\(number)", address: address(number), meta: meta, versions: versions)
  }

  /// Returns a ping to the local member from the peer with this number, which need not be a known member.
  static func ping(_ sequence: UInt32, by number: Int) -> Ping {
    Ping(sequence: sequence, node: "me", source: PingSource(name: "n\(number)", address: address(number)))
  }

  static func accusation(_ node: String, by from: String, _ incarnation: UInt32 = 1) -> SuspectOrDead {
    SuspectOrDead(incarnation: incarnation, node: node, from: from)
  }

  @discardableResult
  mutating func callAsFunction(_ input: Swim.Input) -> [Swim.Effect] {
    var effects: [Swim.Effect] = []
    swim.handle(input, at: now, into: &effects)
    for case .wake(let time) in effects { wakeAt = time }
    return effects.filter { if case .wake = $0 { false } else { true } }
  }

  @discardableResult
  mutating func deliver(_ messages: Message..., from number: Int = 9) -> [Swim.Effect] {
    self(.datagram(messages, from: Self.address(number)))
  }

  /// Advances the clock by `duration`, firing the timer whenever it is due.
  @discardableResult
  mutating func pass(_ duration: Duration) -> [(after: Duration, effect: Swim.Effect)] {
    let start = now
    var happened: [(after: Duration, effect: Swim.Effect)] = []
    while let time = wakeAt, time <= start + duration {
      now = max(now, time)
      wakeAt = nil
      happened += self(.wake).map { (now - start, $0) }
    }
    now = start + duration
    return happened
  }

  struct NothingCame: Error {}

  /// Advances the clock until an effect matches. Throws if none does within ten minutes.
  mutating func pass<Found>(until match: (Swim.Effect) -> Found?) throws -> (found: Found, after: Duration) {
    let start = now
    while let time = wakeAt, time <= start + .seconds(600) {
      now = max(now, time)
      wakeAt = nil
      for effect in self(.wake) { if let found = match(effect) { return (found, now - start) } }
    }
    throw NothingCame()
  }

  /// Advances the clock without firing the timer, as if the process were suspended.
  mutating func stall(_ duration: Duration) { now += duration }

  /// Advances the clock until a direct ping is sent.
  mutating func passUntilPing() throws -> (ping: Ping, to: Swim.Address) {
    try pass { effect -> (ping: Ping, to: Swim.Address)? in
      guard case .send(let messages, let address) = effect, case .ping(let ping) = messages[0] else { return nil }
      return (ping, address)
    }.found
  }

  func state(_ name: String) -> MemberState? { swim.member(named: name)?.state }
}

extension [Swim.Effect] {
  var events: [MemberEvent] { compactMap { if case .event(let event) = $0 { event } else { nil } } }
  var ignored: [IgnoreReason] { compactMap { if case .ignored(let reason) = $0 { reason } else { nil } } }
  var sent: [(messages: [Message], to: Swim.Address)] {
    compactMap { if case .send(let messages, let address) = $0 { (messages, address) } else { nil } }
  }
  var messages: [Message] { sent.flatMap(\.messages) }
}

extension [(after: Duration, effect: Swim.Effect)] {
  var effects: [Swim.Effect] { map(\.effect) }
  /// Returns the alive, suspect and dead messages that were sent about the named member.
  func news(of name: String) -> [Message] {
    effects.messages.filter {
      switch $0 {
      case .alive(let claim): claim.node == name
      case .suspect(let claim), .dead(let claim): claim.node == name
      default: false
      }
    }
  }
}
