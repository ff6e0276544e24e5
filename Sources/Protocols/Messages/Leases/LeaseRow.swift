import Clockwork
import JSON

/// The wire format of a `LeaseReport` (from a node to the coordinator) or a `LeaseOrder` (the other way). These
/// messages move a lease between nodes. A lease is the right to start tasks under the rate limit of a key, such as a
/// host. A row is a JSON array `[kind, key, numbers…]`, with the key's hash in hexadecimal and times in microseconds.
struct LeaseRow {
  /// The upper bound to which numbers are clamped. It is far above any real count or time, yet low enough that sums
  /// cannot overflow.
  private static let maxNumber = 1 << 44

  private let fields: [JSONValue]

  init?(_ value: JSONValue) {
    guard let fields = value.elements, !fields.isEmpty else { return nil }
    self.fields = fields
  }

  var report: LeaseReport? {
    let kind = fields[0].string
    if kind == "synced" { return .synced }
    guard let key else { return nil }
    switch kind {
    case "want": return number(2).map { .want(key, interval: .microseconds($0)) }
    case "hold": return number(2).map { .hold(key, interval: .microseconds($0)) }
    case "usage": return usage.map { .usage(key, $0) }
    case "release": return usage.flatMap { usage in debt.map { .release(key, usage, debt: $0) } }
    default: return nil
    }
  }

  var order: LeaseOrder? {
    guard let key else { return nil }
    switch fields[0].string {
    case "recall": return .recall(key)
    case "elsewhere": return usage.map { .elsewhere(key, $0) }
    case "grant": return usage.flatMap { usage in debt.map { .grant(key, elsewhere: usage, debt: $0) } }
    default: return nil
    }
  }

  private var key: TaskKey? {
    guard fields.count > 1, let text = fields[1].string else { return nil }
    return UInt64(text, radix: 16).map { TaskKey(hash: $0) }
  }

  private func number(_ index: Int) -> Int? {
    guard index < fields.count, let number = fields[index].int, number >= 0 else { return nil }
    return min(number, Self.maxNumber)
  }

  /// The numbers of tasks and of requests that count toward the key's concurrency limit, in fields 2 and 3.
  private var usage: SlotUsage? {
    guard let tasks = number(2), let requests = number(3) else { return nil }
    return SlotUsage(tasks: tasks, requests: requests)
  }

  /// The records of when the rate limit last let a task or request through. The next holder of the lease uses them to
  /// delay its first starts. From field 4 on, each `PaceMark` takes three fields: `point`, `rate` (0 for all rates) and
  /// `age`.
  private var debt: [PaceMark]? {
    var marks: [PaceMark] = []
    for index in stride(from: 4, to: fields.count, by: 3) {
      guard let point = number(index).flatMap(PaceMark.Point.init), let age = number(index + 2),
        let rate = fields[index + 1].double, rate == 0 || (1e-6...1e9).contains(rate)
      else { return nil }
      marks.append(PaceMark(point: point, rate: rate == 0 ? nil : rate, age: .microseconds(age)))
    }
    return marks
  }

  static func write(_ report: LeaseReport, into writer: inout JSONWriter) {
    switch report {
    case .want(let key, let interval): write("want", key, interval: interval, into: &writer)
    case .hold(let key, let interval): write("hold", key, interval: interval, into: &writer)
    case .usage(let key, let usage): write("usage", key, usage, into: &writer)
    case .release(let key, let usage, let debt): write("release", key, usage, debt: debt, into: &writer)
    case .synced: writer.array { $0.string("synced") }
    }
  }

  static func write(_ order: LeaseOrder, into writer: inout JSONWriter) {
    switch order {
    case .recall(let key): write("recall", key, into: &writer)
    case .elsewhere(let key, let usage): write("elsewhere", key, usage, into: &writer)
    case .grant(let key, let usage, let debt): write("grant", key, usage, debt: debt, into: &writer)
    }
  }

  private static func write(
    _ kind: String, _ key: TaskKey, _ usage: SlotUsage? = nil, interval: Duration? = nil, debt: [PaceMark] = [],
    into writer: inout JSONWriter
  ) {
    writer.array { row in
      row.string(kind)
      row.string(String(key.hash, radix: 16))
      if let interval { row.int(Int(interval.inNanoseconds / 1_000)) }
      if let usage {
        row.int(usage.tasks)
        row.int(usage.requests)
      }
      for mark in debt {
        row.int(mark.point.rawValue)
        row.double(mark.rate ?? 0)
        row.int(Int(mark.age.inNanoseconds / 1_000))
      }
    }
  }
}
