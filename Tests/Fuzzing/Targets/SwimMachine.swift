import Clockwork
import Swim

/// Fuzzes the SWIM gossip state machine with untrusted messages, decoded as in production. For any sequence of inputs,
/// the machine must not trap, its packets must fit the size limit, its own incarnation number must never decrease, and
/// it must not list more members than the received messages could name.
///
/// The input is a sequence of steps. Each step is a kind byte, a two-byte length, and a payload of that length.
func fuzzSwimMachine(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var harness = SwimHarness()
  var rest = input(start, count)[...]
  while rest.count >= 3 {
    let kind = rest.first! & 7
    let length = Int(rest[rest.startIndex + 1]) << 8 | Int(rest[rest.startIndex + 2])
    let bytes = Array(rest.dropFirst(3).prefix(length))
    rest = rest.dropFirst(3 + length)
    harness.step(kind, bytes)
  }
  harness.advanceTime(.seconds(3))
  return 0
}

/// Drives one `Swim` state machine in virtual time, and checks the invariants after each input.
private struct SwimHarness {
  private var swim = Swim(name: "me", address: address(0), configuration: .local, seed: 5)
  private var now = Instant.zero
  private var wakeAt: Instant?
  /// The TCP exchanges that the machine has opened and that await a response.
  private var openExchanges: [Swim.OutgoingExchange] = []
  private var incomingExchangeCount: UInt64 = 0
  /// The number of messages and member states received, which bounds the number of members.
  private var receivedCount = 0
  private var incarnation: UInt32 = 0

  private static func address(_ number: UInt32) -> Swim.Address {
    Swim.Address(version4: 0x7f00_0001 + number, port: 7946)
  }

  init() {
    feed(.start)
    feed(.join([Self.address(1), Self.address(2)]))
  }

  mutating func step(_ kind: UInt8, _ bytes: [UInt8]) {
    switch kind {
    case 0:
      let messages = Packet.decode(bytes).messages
      receivedCount += messages.count
      if !messages.isEmpty { feed(.datagram(messages, from: Self.address(UInt32(messages.count & 3)))) }
    case 1: advanceTime(.milliseconds(min(5000, 100 * bytes.reduce(0) { $0 + Int($1) })))
    case 2:
      incomingExchangeCount += 1
      switch stream(bytes) {
      case .pushPull(let state):
        receivedCount += state.states.count
        feed(.pushPullReceived(state, exchange: Swim.IncomingExchange(number: incomingExchangeCount)))
      case .ping(let ping):
        feed(.streamPingReceived(ping, exchange: Swim.IncomingExchange(number: incomingExchangeCount)))
      default: break
      }
    case 3:
      guard let exchange = openExchanges.popLast() else { return }
      switch stream(bytes) {
      case .pushPull(let state):
        receivedCount += state.states.count
        feed(.pushPullResponseReceived(exchange, state))
      case .ack(let ack): feed(.streamAckReceived(exchange, ack))
      default: feed(.exchangeFailed(exchange, reason: "fuzz"))
      }
    case 4: feed(.setMeta(Array(bytes.prefix(600))))
    case 5: feed(.lagged(.milliseconds(bytes.reduce(0) { $0 + Int($1) })))
    case 6: feed(.leave)
    default:
      // Simulate a stalled process, in which time passes without timers firing.
      now += .milliseconds(100 * bytes.count)
      feed(.wake)
    }
  }

  mutating func advanceTime(_ duration: Duration) {
    let end = now + duration
    while let time = wakeAt, time <= end {
      now = max(now, time)
      wakeAt = nil
      feed(.wake)
    }
    now = end
  }

  private func stream(_ bytes: [UInt8]) -> StreamMessage? {
    var decoder = StreamDecoder(readsLabel: false)
    decoder.append(bytes)
    guard case .message(let message)? = try? decoder.next() else { return nil }
    return message
  }

  private mutating func feed(_ input: Swim.Input) {
    var effects: [Swim.Effect] = []
    swim.handle(input, at: now, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let messages, _):
        let size = Packet.encode(messages).count
        require(size <= 1400, "a packet of \(size) bytes")
      case .openPushPull(let exchange, _, _), .openStreamPing(let exchange, _, _):
        openExchanges.append(exchange)
        if openExchanges.count > 64 { openExchanges.removeFirst() }
      case .wake(let time): wakeAt = time
      default: break
      }
    }
    require(swim.me.incarnation >= incarnation, "our own incarnation fell to \(swim.me.incarnation)")
    incarnation = swim.me.incarnation
    require(swim.members(at: now).count <= receivedCount + 1, "more members than anybody spoke of")
    require((0...7).contains(swim.localHealthMultiplier), "an awareness of \(swim.localHealthMultiplier)")
  }
}
