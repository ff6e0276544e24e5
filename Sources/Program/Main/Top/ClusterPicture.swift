import JSON

/// The cluster as the coordinator's stream of events tells it: everything first, then what has changed.
struct ClusterPicture {
  /// Rates of five seconds each that the coordinator tells at first.
  private static let mostRates = 60

  private var members: [String: JSONValue] = [:]
  private var rows: [String: JSONValue] = [:]
  private(set) var batchCount = 0
  /// By place: state, load in percent, lag in milliseconds.
  private var nodes: [Int: [Int]] = [:]
  private var usage: [Int: NodeUsage] = [:]
  private var names: [Int: String] = [:]
  private(set) var rates: [Double] = []
  private var framesSinceRate = 0

  subscript(name: String) -> JSONValue? { members[name] }

  mutating func take(_ frame: JSONValue) {
    if frame["full"]?.bool == true { self = ClusterPicture() }
    frame.forEachMember { name, value in
      switch name.string {
      case "batches": takeBatches(value)
      case "nodes": value.forEachElement { takeNode($0.elements?.compactMap(\.int) ?? []) }
      case "usage": value.forEachElement { row in if let row = NodeUsage(row) { usage[row.slot] = row } }
      case "names": takeNames(value)
      case "rates": rates = value.elements?.compactMap(\.double) ?? []
      default: members[name.string] = value
      }
    }
    noteRate()
  }

  /// A frame comes each second.
  private mutating func noteRate() {
    framesSinceRate += 1
    guard framesSinceRate >= 5 else { return }
    framesSinceRate = 0
    rates = (rates + [self["rate_per_s"]?.double ?? 0]).suffix(Self.mostRates)
  }

  private mutating func takeBatches(_ value: JSONValue) {
    batchCount = value["count"]?.int ?? batchCount
    value["gone"]?.forEachElement { rows[$0.string ?? ""] = nil }
    value["rows"]?.forEachElement { row in if let id = row["id"]?.string { rows[id] = row } }
  }

  private mutating func takeNode(_ cell: [Int]) {
    if cell.count == 4 { nodes[cell[0]] = Array(cell.dropFirst()) }
  }

  private mutating func takeNames(_ value: JSONValue) {
    if let all = value.elements {
      for (place, name) in all.enumerated() { names[place] = name.string }
    } else {
      value.forEachMember { place, name in if let place = Int(place.string) { names[place] = name.string } }
    }
  }

  /// Those that run first, then the newest.
  var batches: [JSONValue] {
    func runs(_ row: JSONValue) -> Bool { row["state"]?.string == "running" }
    return rows.sorted { left, right in
      runs(left.value) == runs(right.value) ? left.key > right.key : runs(left.value)
    }.map(\.value)
  }

  /// Names by state, in the order in which the stream numbers states.
  var nodesByState: [[String]] {
    var states = Array(repeating: [String](), count: Self.stateNames.count)
    for (place, name) in names.sorted(by: { $0.value < $1.value }) {
      if let state = nodes[place]?.first, states.indices.contains(state) { states[state].append(name) }
    }
    return states
  }

  /// The nodes with a problem, and then those that report a rate, by CPU.
  var busiestNodes: [(name: String, usage: NodeUsage)] {
    names.compactMap { slot, name in
      usage[slot].flatMap { $0.rate == nil && $0.severity == 0 ? nil : (name: name, usage: $0) }
    }.sorted {
      ($1.usage.severity, $1.usage.cores ?? 0, $0.name) < ($0.usage.severity, $0.usage.cores ?? 0, $1.name)
    }
  }

  static let stateNames = ["alive", "slow", "draining", "suspect", "dead", "left"]
}
