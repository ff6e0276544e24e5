import Clockwork

/// The simulated network between members: packet loss, duplication, reordering, latency and partitions, all driven by
/// one seeded generator.
///
/// A datagram is a UDP packet, and a stream is a TCP connection. `loss`, `duplicates` and `reordered` are probabilities
/// per packet.
struct VirtualNetwork {
  var loss = 0.0
  var duplicates = 0.0
  var reordered = 0.0
  var latency: ClosedRange<Duration> = .microseconds(100) ... .milliseconds(2)

  /// One direction between two members.
  private struct Link: Hashable {
    let from: Int
    let to: Int
  }

  /// Links that drop all packets. They are stored separately from the partition, because healing the partition does not
  /// restore them.
  private var cuts: Set<Link> = []
  /// Links that drop only datagrams.
  private var muted: Set<Link> = []
  /// The side of the partition that each member is on.
  private var sides: [Bool]

  /// The maximum extra delay of a reordered datagram.
  private static let maxReorderDelay = Duration.milliseconds(500)

  init(members: Int) { sides = Array(repeating: false, count: members) }

  /// Whether packets can travel in this direction, ignoring random loss and links that drop only datagrams.
  func passes(from: Int, to: Int) -> Bool {
    sides[from] == sides[to] && (cuts.isEmpty || !cuts.contains(Link(from: from, to: to)))
  }

  /// Whether no partition separates the two members.
  func sameSide(_ one: Int, _ other: Int) -> Bool { sides[one] == sides[other] }

  /// The endpoints of each cut or muted link.
  var impairedLinks: [(Int, Int)] { cuts.union(muted).map { ($0.from, $0.to) } }

  /// Whether datagrams can pass between the two members in both directions, apart from random loss.
  func isConnected(between one: Int, _ other: Int) -> Bool {
    let links = [Link(from: one, to: other), Link(from: other, to: one)]
    return sameSide(one, other) && links.allSatisfy { !cuts.contains($0) && !muted.contains($0) }
  }

  /// Whether the network has no faults that can delay failure detection. Duplicates do not count.
  var isClean: Bool {
    loss == 0 && reordered == 0 && cuts.isEmpty && muted.isEmpty && !isPartitioned
  }

  mutating func setCut(from: Int, to: Int, _ isCut: Bool) {
    if isCut { cuts.insert(Link(from: from, to: to)) } else { cuts.remove(Link(from: from, to: to)) }
  }

  mutating func setMuted(from: Int, to: Int, _ isMuted: Bool) {
    if isMuted { muted.insert(Link(from: from, to: to)) } else { muted.remove(Link(from: from, to: to)) }
  }

  mutating func partition(_ side: Set<Int>) { sides = sides.indices.map { side.contains($0) } }

  var isPartitioned: Bool { Set(sides).count > 1 }

  mutating func heal() { sides = Array(repeating: false, count: sides.count) }

  /// Returns the delay of each delivered copy of a datagram: none if it is lost, and two if it is duplicated.
  func deliveries(from: Int, to: Int, using generator: inout SplitMix64) -> [Duration] {
    guard passes(from: from, to: to), muted.isEmpty || !muted.contains(Link(from: from, to: to)),
      !generator.happens(loss)
    else { return [] }
    let copies = generator.happens(duplicates) ? 2 : 1
    return (0..<copies).map { _ in
      let late = generator.happens(reordered) ? generator.jitter(upTo: Self.maxReorderDelay) : .zero
      return delay(using: &generator) + late
    }
  }

  /// Returns the delay until a new stream's first bytes arrive, including the three-way handshake. As on Linux, a lost
  /// SYN is retransmitted after 1, 2, 4 … s.
  func connection(using generator: inout SplitMix64) -> Duration {
    let handshake = delay(using: &generator) + delay(using: &generator)
    return handshake + retransmissionDelay(first: .seconds(1), packets: 2, &generator) + transfer(using: &generator)
  }

  /// Returns the delay of data on an established stream. Lost data is retransmitted after 200, 400, 800 … ms.
  func transfer(using generator: inout SplitMix64) -> Duration {
    delay(using: &generator) + retransmissionDelay(first: .milliseconds(200), packets: 1, &generator)
  }

  func delay(using generator: inout SplitMix64) -> Duration {
    latency.lowerBound + generator.jitter(upTo: latency.upperBound - latency.lowerBound)
  }

  /// Returns the total delay of retransmissions with exponential backoff. Stops when the interval reaches 60 s, because
  /// the member has timed out by then.
  private func retransmissionDelay(first: Duration, packets: Int, _ generator: inout SplitMix64) -> Duration {
    var wait = Duration.zero
    var step = first
    while step < .seconds(60), (0..<packets).contains(where: { _ in generator.happens(loss) }) {
      wait += step
      step = step * 2
    }
    return wait
  }
}
