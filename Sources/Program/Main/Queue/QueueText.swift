import Flags
import JSON

/// Formats the coordinator's JSON about queues as human-readable tables. A queue is stored as a chain of batches,
/// called segments, and keeps its failed tasks as dead letters.
enum QueueText {
  private static let shownSegments = 10

  /// - Parameter page: `{"queues":[…]}`.
  static func table(_ page: JSONValue) -> String {
    var table = Table([
      .left("NAME"), .left("STATE"), .left("HOLD"), .right("QUEUED"), .right("RUNNING"), .right("OK"), .right("ERROR"),
      .right("SEGMENTS"), .right("STORED"), .right("DEAD_LETTERS"), .right("UNKNOWN"),
    ])
    page["queues"]?.forEachElement { queue in
      let counts = ["queued", "running", "ok", "error"].map { Quantity.count(queue[$0]?.int ?? 0) }
      let segments = Quantity.count(queue["segments"]?.elements?.count ?? 0)
      table.add(
        [queue["name"]?.string ?? "?", state(of: queue), hold(of: queue)] + counts
          + [segments, Quantity.bytes(queue["bytes"]?.int ?? 0)]
          + ["dead_letters", "unknown"].map { queue[$0]?.int.map(Quantity.count) ?? "-" })
    }
    let more = page["next"]?.string.map { "and more: see GET /queues?after=\($0)\n" } ?? ""
    return table.rows.isEmpty ? "no queues\n" : table.text() + more
  }

  static func details(_ queue: JSONValue) -> String {
    var table = Table([.left(""), .left("")])
    func add(_ label: String, _ value: String?) {
      if let value { table.add([label, value]) }
    }
    add("queue", queue["name"]?.string)
    add("state", state(of: queue))
    add("stopped", queue["stop_reason"]?.string)
    add("hold", hold(of: queue))
    add("tasks kept", queue["total"]?.int.map(Quantity.count))
    for key in ["ok", "error", "cancelled", "unknown", "running", "queued"] {
      if let count = queue[key]?.int, count > 0 { add(key, Quantity.count(count)) }
    }
    for (key, label) in [("dead_letters", "dead letters"), ("dead_letters_dropped", "dead letters dropped")] {
      if let count = queue[key]?.int, count > 0 { add(label, Quantity.count(count)) }
    }
    add("priority", queue["priority"]?.int.map(String.init))
    for limit in queue["limits"]?.members ?? [] {
      add("limit", "\(LimitText.formatted(limit.value)) for \(limit.key.string)")
    }
    for list in ["producers", "consumers"] {
      let names = queue[list]?.elements?.compactMap(\.string) ?? []
      if !names.isEmpty { add(list, names.joined(separator: ", ")) }
    }
    for field in queue["defaults"]?.members ?? [] where !field.value.isNull {
      add("default \(field.key.string)", field.value.text)
    }
    add("stored", queue["bytes"]?.int.map(Quantity.bytes))
    add("unacknowledged", queue["unacknowledged_bytes"]?.int.map(Quantity.bytes))
    for cursor in queue["cursors"]?.elements ?? [] {
      add("cursor", "\(cursor["name"]?.string ?? "?") (\(Quantity.count(cursor["unread"]?.int ?? 0)) unread)")
    }
    add("added to batch", queue["batch"]?.string)
    return table.text() + segments(queue["segments"]?.elements ?? [])
  }

  /// - Parameter response: the response to `GET /queues/{name}/errors`.
  static func errors(_ response: JSONValue, width: Int) -> String {
    guard let failed = response["failed"]?.int, failed > 0 else { return "no dead letters\n" }
    let command = "ignareo queue \(Table.printable(response["name"]?.string ?? "NAME"))"
    let unknown = response["unknown"]?.int ?? 0
    var notes = [
      "\(Quantity.counted(failed, "dead letter")): `\(command) retry` adds them again, `discard` deletes them"
    ]
    if unknown > 0 {
      notes.append("\(Quantity.count(unknown)) ended unknown and may have taken effect: they need --status unknown")
    }
    let table = ErrorsCommand.text(response, showsExamples: false, width: width)
    return table + "\n" + notes.map { HelpTable.wrappingLongLines($0, to: width) + "\n" }.joined()
  }

  /// Lists the newest segments and every unfinished one, because the user needs their batch ids for `ignareo why`.
  private static func segments(_ all: [JSONValue]) -> String {
    guard !all.isEmpty else { return "" }
    var table = Table([.right("SEGMENT"), .left("BATCH"), .left("STATE"), .right("TASKS"), .right("STORED")])
    let shown = all.dropLast(shownSegments).filter { $0["state"]?.string == "running" } + all.suffix(shownSegments)
    for segment in shown {
      let state = (segment["state"]?.string ?? "?") + (segment["delayed"]?.bool == true ? ",delayed" : "")
      table.add([
        Quantity.count(segment["number"]?.int ?? 0), segment["batch"]?.string ?? "?", state,
        Quantity.count(segment["total"]?.int ?? 0), Quantity.bytes(segment["bytes"]?.int ?? 0),
      ])
    }
    let hidden = all.count - shown.count
    return "\n" + table.text() + (hidden > 0 ? "and \(Quantity.count(hidden)) finished ones; --json lists all\n" : "")
  }

  private static func state(of queue: JSONValue) -> String { queue["paused"]?.bool == true ? "paused" : "open" }
  private static func hold(of queue: JSONValue) -> String { queue["hold"]?.bool == true ? "yes" : "no" }
}
