import Clockwork
import Swim

/// Checks that the memory use of each member's `Swim` state machine is bounded by the cluster size.
struct MemoryChecker {
  private let members: Int
  private(set) var failures: [Finding] = []

  init(members: Int) { self.members = members }

  mutating func check(_ node: VirtualNode, at now: Instant) {
    let counts = node.machine.resourceCounts
    // The member table excludes the member itself, and a name is either in the table or a tombstone, never both.
    expect(counts.members + counts.tombstones, atMost: members - 1, "members", node, now)
    expect(counts.broadcasts, atMost: members, "broadcasts", node, now)
    // Each peer may be suspected and connected to, which takes a few timers. Each peer may also request a few relays
    // (indirect probes) at a time.
    expect(counts.timers, atMost: 64 + 32 * members, "timers", node, now)
    expect(counts.relays, atMost: 32 + 8 * members, "relays", node, now)
    // An exchange is an open request on a TCP stream.
    expect(counts.exchanges, atMost: 32 + members, "exchanges", node, now)
  }

  private mutating func expect(_ count: Int, atMost limit: Int, _ what: String, _ node: VirtualNode, _ now: Instant) {
    guard count > limit else { return }
    let text = "\(node.name) holds \(count) \(what) at \(now.inWholeMilliseconds) ms; \(limit) are enough"
    failures.append(Finding(checker: "memory", text: text))
  }
}
