package import JSON

/// Summarizes the hosts of a group of similar errors: how many distinct hosts there are, and which are the most
/// frequent.
package struct HostSpread: Sendable, Equatable {
  /// Counting of distinct hosts stops at this number.
  package static let maxCountedHosts = 1_000
  private static let maxTrackedHosts = 16
  private static let maxTopHosts = 3

  /// The number of distinct hosts.
  package private(set) var count = 0
  /// The hashes of the hosts that were counted.
  private var hostHashes: Set<Int> = []
  /// Approximate error counts of the most frequent hosts (the Space-Saving algorithm). When the list is full, a new
  /// host replaces the entry with the lowest weight and inherits that weight, so frequent hosts stay in the list.
  private var tracked: [(host: String, weight: Int)] = []

  init() {}

  /// Decodes the summary from an error group's JSON. Returns nil if the group does not span multiple hosts.
  init?(ofGroup json: JSONValue) {
    guard let hosts = json["hosts"]?.int else { return nil }
    count = hosts
    tracked = (json["top_hosts"]?.elements ?? []).prefix(Self.maxTopHosts).compactMap(\.string).map { ($0, 0) }
  }

  package var top: [String] { tracked.sorted { $0.weight > $1.weight }.prefix(Self.maxTopHosts).map(\.host) }

  mutating func add(_ host: String, times: Int) {
    if count < Self.maxCountedHosts, hostHashes.insert(host.hashValue).inserted { count += 1 }
    if let index = tracked.firstIndex(where: { $0.host == host }) {
      tracked[index].weight += times
    } else if tracked.count < Self.maxTrackedHosts {
      tracked.append((host, times))
    } else if let lightest = tracked.indices.min(by: { tracked[$0].weight < tracked[$1].weight }) {
      tracked[lightest] = (host, tracked[lightest].weight + times)
    }
  }

  /// Frees the state that is needed only for counting. Call this once no more hosts will be added.
  mutating func seal() {
    hostHashes = []
    tracked = top.map { ($0, 0) }
  }

  package func write(into group: inout JSONWriter) {
    group.member("hosts", count)
    group.member("top_hosts", top)
  }

  package static func == (left: HostSpread, right: HostSpread) -> Bool {
    left.count == right.count && left.top == right.top
  }
}
