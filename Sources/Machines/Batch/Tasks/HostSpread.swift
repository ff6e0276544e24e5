package import JSON

/// The hosts of an error group that spans many: how many there are, and the most frequent ones.
package struct HostSpread: Sendable, Equatable {
  /// Distinct hosts are counted up to this.
  package static let mostCounted = 1_000
  private static let mostTracked = 16
  private static let mostNamed = 3

  package private(set) var count = 0
  private var seen: Set<Int> = []
  /// The Space-Saving algorithm: a new host replaces the lightest and inherits its weight, so a frequent one stays.
  private var tracked: [(host: String, weight: Int)] = []

  init() {}

  /// Nil for a group that does not span hosts.
  init?(ofGroup json: JSONValue) {
    guard let hosts = json["hosts"]?.int else { return nil }
    count = hosts
    tracked = (json["top_hosts"]?.elements ?? []).prefix(Self.mostNamed).compactMap(\.string).map { ($0, 0) }
  }

  package var top: [String] { tracked.sorted { $0.weight > $1.weight }.prefix(Self.mostNamed).map(\.host) }

  mutating func add(_ host: String, times: Int) {
    if count < Self.mostCounted, seen.insert(host.hashValue).inserted { count += 1 }
    if let index = tracked.firstIndex(where: { $0.host == host }) {
      tracked[index].weight += times
    } else if tracked.count < Self.mostTracked {
      tracked.append((host, times))
    } else if let lightest = tracked.indices.min(by: { tracked[$0].weight < tracked[$1].weight }) {
      tracked[lightest] = (host, tracked[lightest].weight + times)
    }
  }

  /// Frees what only counting needs.
  mutating func seal() { (seen, tracked) = ([], top.map { ($0, 0) }) }

  package func write(into group: inout JSONWriter) {
    group.member("hosts", count)
    group.member("top_hosts", top)
  }

  package static func == (left: HostSpread, right: HostSpread) -> Bool {
    left.count == right.count && left.top == right.top
  }
}
