import JSON

/// Formats the coordinator's JSON about schedules as tables.
enum ScheduleText {
  private static let shownRuns = 10

  /// - Parameter page: `{"schedules":[…]}`.
  static func table(_ page: JSONValue) -> String {
    var table = Table([.left("NAME"), .left("STATE"), .left("TIMING"), .left("NEXT"), .left("LATEST")])
    var problems = ""
    page["schedules"]?.forEachElement { schedule in
      let name = schedule["name"]?.string ?? "?"
      let latest = schedule["runs"]?.elements?.first?["tick"]?.string
      table.add([name, state(of: schedule), timing(of: schedule), schedule["next_at"]?.string ?? "-", latest ?? "-"])
      problems += warnings(of: schedule)
    }
    return table.rows.isEmpty ? "no schedules\n" : table.text() + problems
  }

  static func details(_ schedule: JSONValue) -> String {
    var table = Table([.left(""), .left("")])
    func add(_ label: String, _ value: String?) {
      if let value { table.add([label, value]) }
    }
    add("schedule", schedule["name"]?.string)
    add("state", state(of: schedule))
    add("timing", timing(of: schedule))
    add("next run", schedule["next_at"]?.string)
    add("catch-up", schedule["catch_up_s"]?.int.map(duration))
    add("overlap", schedule["overlap"]?.string)
    add("owner", schedule["owner"]?.string)
    add("secrets", schedule["secret_names"]?.elements?.compactMap(\.string).joined(separator: ", "))
    return table.text() + runs(schedule["runs"]?.elements ?? []) + warnings(of: schedule)
  }

  private static func runs(_ all: [JSONValue]) -> String {
    guard !all.isEmpty else { return "" }
    var table = Table([.left("TICK"), .left("BATCH"), .left("STATE")])
    for run in all.prefix(shownRuns) { table.add(["tick", "batch", "state"].map { run[$0]?.string ?? "?" }) }
    return "\n" + table.text() + (all.count > shownRuns ? "and older ones; --json lists up to 100\n" : "")
  }

  private static func warnings(of schedule: JSONValue) -> String {
    (schedule["problems"]?.elements ?? []).map { "\nwarning: \(Table.printable($0.string ?? ""))\n" }.joined()
  }

  private static func state(of schedule: JSONValue) -> String {
    schedule["paused"]?.bool == true ? "paused" : schedule["blocked_by"]?.string == nil ? "active" : "blocked"
  }

  private static func timing(of schedule: JSONValue) -> String {
    if let seconds = schedule["every_s"]?.int { return "every \(duration(seconds))" }
    return "\(schedule["cron"]?.string ?? "?") (\(schedule["time_zone"]?.string ?? "UTC"))"
  }

  /// As `--every` takes it.
  private static func duration(_ seconds: Int) -> String {
    let (unit, length) = [("d", 86_400), ("h", 3_600), ("min", 60)].first { seconds.isMultiple(of: $1) } ?? ("s", 1)
    return "\(seconds / length)\(unit)"
  }
}
