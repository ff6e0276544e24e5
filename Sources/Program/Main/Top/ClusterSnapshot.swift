import JSON

/// The cluster state that `ignareo top` displays, built from the coordinator's event stream. The first frame (JSON
/// event) has the full state, and later frames have only the changes. Frames identify each node by a number, its slot.
struct ClusterSnapshot {
  /// The length of the throughput history, as in the coordinator's first frame. There is one sample per five seconds.
  private static let maxRateSamples = 60

  /// The latest value of each top-level JSON member that has no dedicated property.
  private var members: [String: JSONValue] = [:]
  /// The batches, keyed by id.
  private var rows: [String: JSONValue] = [:]
  private(set) var batchCount = 0
  /// Each node's state, load in percent and lag in milliseconds, keyed by slot.
  private var nodes: [Int: [Int]] = [:]
  private var usage: [Int: NodeUsage] = [:]
  private var names: [Int: String] = [:]
  /// The throughput history in tasks per second, oldest first.
  private(set) var rates: [Double] = []
  private var framesSinceRate = 0

  subscript(name: String) -> JSONValue? { members[name] }

  mutating func apply(_ frame: JSONValue) {
    if frame["full"]?.bool == true { self = ClusterSnapshot() }
    frame.forEachMember { name, value in
      switch name.string {
      case "batches": applyBatches(value)
      case "nodes": value.forEachElement { applyNode($0.elements?.compactMap(\.int) ?? []) }
      case "usage": value.forEachElement { row in if let row = NodeUsage(row) { usage[row.slot] = row } }
      case "names": applyNames(value)
      case "rates": rates = value.elements?.compactMap(\.double) ?? []
      default: members[name.string] = value
      }
    }
    sampleRate()
  }

  /// Samples the rate on every fifth frame. The coordinator sends one frame per second.
  private mutating func sampleRate() {
    framesSinceRate += 1
    guard framesSinceRate >= 5 else { return }
    framesSinceRate = 0
    rates = (rates + [self["rate_per_s"]?.double ?? 0]).suffix(Self.maxRateSamples)
  }

  private mutating func applyBatches(_ value: JSONValue) {
    batchCount = value["count"]?.int ?? batchCount
    value["gone"]?.forEachElement { rows[$0.string ?? ""] = nil }
    value["rows"]?.forEachElement { row in if let id = row["id"]?.string { rows[id] = row } }
  }

  /// - Parameter cell: `[slot, state, load, lag]`.
  private mutating func applyNode(_ cell: [Int]) {
    if cell.count == 4 { nodes[cell[0]] = Array(cell.dropFirst()) }
  }

  /// Accepts either an array of names indexed by slot, or an object that maps slots to names.
  private mutating func applyNames(_ value: JSONValue) {
    if let all = value.elements {
      for (slot, name) in all.enumerated() { names[slot] = name.string }
    } else {
      value.forEachMember { slot, name in if let slot = Int(slot.string) { names[slot] = name.string } }
    }
  }

  /// The batches, with running ones first, and newest first within each group.
  var batches: [JSONValue] {
    func runs(_ row: JSONValue) -> Bool { row["state"]?.string == "running" }
    return rows.sorted { left, right in
      runs(left.value) == runs(right.value) ? left.key > right.key : runs(left.value)
    }.map(\.value)
  }

  /// Node names grouped by state, in the order of `stateNames`, which is how the stream numbers the states.
  var nodesByState: [[String]] {
    var states = Array(repeating: [String](), count: Self.stateNames.count)
    for (slot, name) in names.sorted(by: { $0.value < $1.value }) {
      if let state = nodes[slot]?.first, states.indices.contains(state) { states[state].append(name) }
    }
    return states
  }

  /// The nodes that have a problem or report a rate, sorted by severity and then by CPU usage, highest first.
  var busiestNodes: [(name: String, usage: NodeUsage)] {
    names.compactMap { slot, name in
      usage[slot].flatMap { $0.rate == nil && $0.severity == 0 ? nil : (name: name, usage: $0) }
    }.sorted {
      ($1.usage.severity, $1.usage.cores ?? 0, $0.name) < ($0.usage.severity, $0.usage.cores ?? 0, $1.name)
    }
  }

  static let stateNames = ["alive", "slow", "draining", "suspect", "dead", "left"]
}
