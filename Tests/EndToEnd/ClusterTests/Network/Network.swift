import Foundation
import Testing

/// Simulated machines connected to one switch. Each machine is a network namespace with its own address, and a test can
/// take its link down and up.
///
/// Each machine also has a control link to the test process, which is never cut. The test's queries and the tasks'
/// outgoing requests use that link, so injected failures do not affect them. Namespace names contain the test process's
/// ID, so that several test processes can run at once and the leftovers of a killed one can be identified.
final class Network: Sendable {
  struct Host: Sendable {
    let name: String
    let namespace: String
    /// The address at which the other machines reach this one.
    let address: String
    /// The machine's address on the control link. The test connects to it, and sees it as the source of the machine's
    /// requests.
    let control: String
  }

  let hosts: [String: Host]
  /// The test process's address on the control network.
  let testAddress: String
  private let prefix: String
  /// The namespace that acts as the switch. Its bridges `left` and `right` are the two sides of a partition, and
  /// `control` joins the control links.
  private var hub: String { "\(prefix)-switch" }
  /// The test process's interface on the control network. Interface names are limited to 15 characters.
  private var link: String { "ig\(getpid())n\(prefix.split(separator: "-").last ?? "")" }

  /// Builds a network of the named machines, passes it to `body`, and removes it afterward, even if `body` throws.
  static func run(_ names: [String], _ body: (Network) async throws -> Void) async throws {
    sweep()
    let network = Network(names)
    defer { network.remove() }
    try network.build()
    try await body(network)
  }

  /// The lowest network number that this process is not using.
  private static func next() -> Int {
    let held = existing()
    let prefix = "ignareo-\(getpid())-"
    return (1...).first { number in !held.contains { $0.hasPrefix("\(prefix)\(number)-") } }!
  }

  private init(_ names: [String]) {
    let number = Self.next()
    prefix = "ignareo-\(getpid())-\(number)"
    // RFC 2544 reserves 198.18.0.0/15 for network testing, so no real network uses it. Pick a block of 64 addresses
    // from the process ID and the network number.
    let block = (Int(getpid()) * 7 + number) % 2_048
    let high = 18 + block / 1_024
    let low = block % 1_024
    func control(_ index: Int) -> String { "198.\(high).\(low / 4).\(low % 4 * 64 + index)" }
    testAddress = control(1)
    var hosts: [String: Host] = [:]
    for (index, name) in names.enumerated() {
      hosts[name] = Host(
        name: name, namespace: "\(prefix)-\(name)", address: "10.77.0.\(index + 1)", control: control(index + 2))
    }
    self.hosts = hosts
  }

  subscript(name: String) -> Host { hosts[name]! }

  private func build() throws {
    var lines = ["ip netns add \(hub)"]
    for bridge in ["left", "right", "control"] {
      lines += ["ip -n \(hub) link add name \(bridge) type bridge", "ip -n \(hub) link set dev \(bridge) up"]
    }
    lines += [
      "ip link add name \(link) type veth peer name test netns \(hub)",
      "ip -n \(hub) link set dev test master control up",
      "ip addr add \(testAddress)/26 dev \(link)", "ip link set dev \(link) up",
    ]
    for host in hosts.values {
      lines.append("ip netns add \(host.namespace)")
      for (port, bridge, device, address) in [
        (host.name, "left", "eth0", "\(host.address)/24"),
        ("\(host.name)-control", "control", "eth1", "\(host.control)/26"),
      ] {
        lines += [
          "ip -n \(hub) link add name \(port) type veth peer name \(device) netns \(host.namespace)",
          "ip -n \(hub) link set dev \(port) master \(bridge) up",
          "ip -n \(host.namespace) addr add \(address) dev \(device)",
          "ip -n \(host.namespace) link set dev \(device) up",
        ]
      }
      lines.append("ip -n \(host.namespace) link set dev lo up")
    }
    try Self.change(lines)
  }

  /// Deletes the test's interface explicitly. The kernel removes a deleted namespace's links only after a delay, and
  /// the next network may need the same interface name immediately.
  private func remove() {
    _ = Self.shell(["ip link delete dev \(link)"])
    for namespace in hosts.values.map(\.namespace) + [hub] { Self.remove(namespace) }
  }

  // MARK: Injecting failures

  /// Disconnects a machine from the switch, as if its cable were pulled. Its interface loses the carrier but keeps its
  /// address.
  func cut(_ name: String) throws { try Self.change(["ip -n \(hub) link set dev \(name) down"]) }

  func reconnect(_ name: String) throws { try Self.change(["ip -n \(hub) link set dev \(name) up"]) }

  /// Partitions the named machines from the others. Traffic within each side still flows, and packets between the sides
  /// are dropped silently.
  func split(_ names: [String]) throws {
    try Self.change(names.map { "ip -n \(hub) link set dev \($0) master right" })
  }

  /// Ends a partition.
  func heal() throws { try Self.change(hosts.keys.map { "ip -n \(hub) link set dev \($0) master left" }) }

  /// Drops all frames that the switch would deliver to a machine. The machine can still send.
  func blockInbound(_ name: String) throws { try setFlood("off", name) }

  func unblockInbound(of name: String) throws { try setFlood("on", name) }

  /// Drops the packets from `sender` to `receiver` by addressing them to a nonexistent MAC address. All other traffic
  /// arrives, including the reverse direction.
  func dropPackets(from sender: String, to receiver: String) throws {
    let host = self[sender]
    let address = self[receiver].address
    try Self.change(["ip -n \(host.namespace) neigh replace \(address) lladdr 02:00:00:00:00:01 dev eth0 nud permanent"]
    )
  }

  func stopDroppingPackets(from sender: String, to receiver: String) throws {
    try Self.change(["ip -n \(self[sender].namespace) neigh del \(self[receiver].address) dev eth0"])
  }

  /// Turns MAC learning and flooding "on" or "off" for a machine's switch port. With both off, the switch delivers
  /// nothing to that machine.
  private func setFlood(_ word: String, _ name: String) throws {
    let options = ["learning", "flood", "mcast_flood", "bcast_flood"].map { "\($0) \(word)" }.joined(separator: " ")
    try Self.change(["ip -n \(hub) link set dev \(name) type bridge_slave \(options) fdb_flush"])
  }

  // MARK: Availability and shell commands

  /// The reason that network namespaces cannot be used on this system, or nil if they can.
  static let unavailableReason: String? = {
    guard geteuid() == 0 else { return "network namespaces need root" }
    guard tool != nil else { return "network namespaces need `ip`: apt-get install iproute2" }
    let name = "ignareo-\(getpid())-0-probe"
    let (status, text) = shell([
      "ip netns add \(name)", "ip -n \(name) link add name left type bridge",
      "ip -n \(name) link add name one type veth peer name two",
      "ip -n \(name) link set dev one master left",
      "ip -n \(name) link set dev one type bridge_slave learning off flood off bcast_flood off",
    ])
    remove(name)
    return status == 0 ? nil : "network namespaces are not allowed here: \(text)"
  }()

  /// The path of the `ip` command, or nil if it is not installed.
  static let tool = ["/usr/sbin/ip", "/sbin/ip", "/usr/bin/ip", "/bin/ip"].first {
    FileManager.default.isExecutableFile(atPath: $0)
  }

  private static func change(_ lines: [String]) throws {
    let (status, text) = shell(lines)
    try #require(status == 0, "\(text)")
  }

  /// Runs shell commands, stopping at the first failure. Returns the status and the combined output.
  private static func shell(_ lines: [String]) -> (status: Int32, text: String) {
    let script = (["exec 2>&1; set -e; PATH=$PATH:/usr/sbin:/sbin"] + lines).joined(separator: "\n")
    guard let pipe = popen(script, "r") else { return (-1, "no shell: \(String(cString: strerror(errno)))") }
    var bytes: [UInt8] = []
    while case let byte = fgetc(pipe), byte != EOF { bytes.append(UInt8(byte)) }
    let text = String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    return (pclose(pipe), text)
  }

  // MARK: Leftovers

  private static func existing() -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: "/run/netns")) ?? []
  }

  /// Kills every process in a namespace, and deletes the namespace with its links.
  private static func remove(_ namespace: String) {
    _ = shell([
      "for pid in $(ip netns pids \(namespace)); do kill -9 $pid || true; done", "ip netns delete \(namespace)",
    ])
  }

  /// Removes the namespaces left behind by test processes that are no longer running.
  private static func sweep() {
    for name in existing() where name.hasPrefix("ignareo-") {
      let pid = name.split(separator: "-").dropFirst().first.flatMap { Int($0) }
      if let pid, !Program.isRunning(pid) { remove(name) }
    }
  }
}
