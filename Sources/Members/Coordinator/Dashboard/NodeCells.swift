import Gossip
import JSON
import Messages

/// The data for the dashboard's grid of nodes. Each node has one cell, which keeps its slot (its index in the grid) as
/// long as the node is listed. Viewers receive a stream of frames (JSON updates): first a full snapshot, and then only
/// the changes.
struct NodeCells {
  /// The maximum number of changed names per frame. The full snapshot has no limit.
  private static let maxNamesPerFrame = 100

  private var slots: [String: Int] = [:]
  /// The node name in each slot; nil for a free slot.
  private var names: [String?] = []
  /// The state of `names` that viewers have received.
  private var sentNames: [String?] = []
  /// Each node's state and load, by slot.
  private var rows = DeltaRows<Int>()
  /// Each node's resource usage. It is separate from `rows`, because the event stream documents both.
  private var usage = DeltaRows<Int>()

  mutating func update(_ report: NodesReport) {
    let nodes = report.members.filter { $0.meta.role == .node }
    forgetAll(but: Set(nodes.map(\.name)))
    rows.replace(
      by: nodes.map { node in
        let slot = slot(of: node.name)
        let state = report.condition(of: node)
        return (slot, DeltaRows.Row(state: state.rawValue, json: Self.row(slot, state, report.load(of: node))))
      })
    usage.replace(
      by: nodes.map { node in
        let slot = slot(of: node.name)
        let severity = Self.number(of: report.problem(of: node)?.severity)
        return (slot, DeltaRows.Row(state: severity, json: Self.usageRow(slot, severity, report.load(of: node))))
      })
  }

  private mutating func forgetAll(but listed: Set<String>) {
    for (name, slot) in slots where !listed.contains(name) {
      slots[name] = nil
      names[slot] = nil
    }
  }

  /// Returns the node's slot. A new node gets the first free slot, or else a new one.
  private mutating func slot(of name: String) -> Int {
    if let slot = slots[name] { return slot }
    let slot = slots.count < names.count ? names.firstIndex(of: nil) ?? names.count : names.count
    if slot == names.count { names.append(name) } else { names[slot] = name }
    slots[name] = slot
    return slot
  }

  /// Encodes `[slot, state, percent of capacity in use, event loop lag in ms]`. The values are integers, because
  /// smaller changes are not worth sending.
  private static func row(_ slot: Int, _ state: NodeCondition, _ load: MemberLoad?) -> [UInt8] {
    let running = load?.running ?? 0
    let capacity = load?.capacity ?? 0
    let percent = capacity > 0 ? min(100, running * 100 / capacity) : 0
    let lag = Int((load?.loopLagMilliseconds ?? 0).rounded())
    var writer = JSONWriter()
    writer.array { row in for number in [slot, state.rawValue, percent, lag] { row.int(number) } }
    return writer.bytes
  }

  private static func number(of severity: NodeProblem.Severity?) -> Int {
    switch severity {
    case nil: 0
    case .warning: 1
    case .error: 2
    }
  }

  /// Encodes `[slot, severity, rate per second, CPU percent, memory in MB, least free download space in MB]`. The row
  /// ends after the last value that the node reports.
  private static func usageRow(_ slot: Int, _ severity: Int, _ load: MemberLoad?) -> [UInt8] {
    var writer = JSONWriter()
    writer.array { row in
      row.int(slot)
      row.int(severity)
      guard let load else { return }
      row.double(
        load.ratePerSecond < 100 ? DashboardFrame.roundedToTenths(load.ratePerSecond) : load.ratePerSecond.rounded())
      guard let resources = load.resources else { return }
      row.int(Int((resources.cpu * 100).rounded()))
      row.double(megabytes(resources.memoryBytes))
      if let free = resources.stores.map(\.freeBytes).min() { row.double(megabytes(free)) }
    }
    return writer.bytes
  }

  /// Truncates to four significant digits, so that a row is short and does not change with every page of memory.
  private static func megabytes(_ bytes: Int) -> Double {
    var unit = 1
    while bytes / unit >= 10_000 { unit *= 10 }
    return Double(bytes / unit * unit) / 1e6
  }

  // MARK: As JSON

  func writeAll(into object: inout JSONWriter) {
    object.array("nodes") { array in for row in rows.all { array.raw(row[...]) } }
    object.array("usage") { array in for row in usage.all { array.raw(row[...]) } }
    object.array("names") { array in
      for name in names { if let name { array.string(name) } else { array.null() } }
    }
  }

  /// Records that all viewers have received the full snapshot.
  mutating func markAllSent() {
    rows.markAllSent()
    usage.markAllSent()
    sentNames = names
  }

  /// Writes as many changes as fit. The rows of `rows` get at most half of the remaining space.
  ///
  /// - Parameter maxBytes: the maximum size of `object`, in bytes.
  mutating func writeChanges(upTo maxBytes: Int, into object: inout JSONWriter) {
    let changed = names.indices.filter { $0 >= sentNames.count || names[$0] != sentNames[$0] }
    if !changed.isEmpty { writeNames(at: changed.prefix(Self.maxNamesPerFrame), into: &object) }
    Self.write(rows.takeChanges(upTo: (maxBytes - object.bytes.count) / 2).rows, as: "nodes", into: &object)
    Self.write(usage.takeChanges(upTo: maxBytes - object.bytes.count).rows, as: "usage", into: &object)
  }

  private static func write(_ rows: [[UInt8]], as name: String, into object: inout JSONWriter) {
    if !rows.isEmpty { object.array(name) { array in for row in rows { array.raw(row[...]) } } }
  }

  private mutating func writeNames(at slots: ArraySlice<Int>, into object: inout JSONWriter) {
    sentNames += Array(repeating: nil, count: max(0, (slots.last ?? 0) + 1 - sentNames.count))
    object.object("names") { object in
      for slot in slots {
        sentNames[slot] = names[slot]
        object.key("\(slot)")
        if let name = names[slot] { object.string(name) } else { object.null() }
      }
    }
  }
}
