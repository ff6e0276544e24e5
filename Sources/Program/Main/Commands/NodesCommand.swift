import Clockwork
import Flags
import Gossip
import HTTP
import JSON
import Loop

/// `ignareo nodes`, which lists the cluster's members (nodes and coordinators).
extension Command {
  static let nodes = Command(
    "nodes", "", "lists the cluster's members with their state and load",
    examples: ["ignareo nodes", "ignareo nodes --state suspect,dead"],
    details: """
      CPU is the number of cores in use, and DISK FREE is that of the fullest directory store.
      A terminal shows the columns that fit, and only the latest of the members that are dead or have
      left. --json and redirected output have everything.
      """,
    flags: ClusterClient.flags + [
      Flag("state", .list("alive|suspect|dead|left"), "only members in one of these states", env: .read),
      Flag(
        "role", .list("node|coordinator|other"),
        "only members with these roles; other means third-party memberlist peers", env: .read),
      Flag("tag", .repeated("K=V"), "only members with this tag; if repeated, all must match", env: .read),
    ]
  ) { flags in
    try flags.expectOperands(atMost: 0)
    let path = "/nodes" + NodesCommand.query(flags)
    let isAbridged = Terminal.outputIsTerminal && !flags.has("state")
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON(path)
      guard !client.wantsJSON else {
        Terminal.write(response.line)
        return .success
      }
      let omitted = isAbridged ? NodesCommand.oldDepartedMembers(response) : []
      Terminal.write(NodesCommand.table(response, width: Terminal.outputColumns, omitting: omitted))
      if let summary = NodesCommand.summary(response, omitted: omitted.count) { Terminal.say(summary) }
      for line in NodesCommand.problems(response) { Terminal.say(line) }
      return .success
    }
  }
}

/// A resource usage column of `ignareo nodes`. The column is shown only if at least one member reports a value for it.
private enum ResourceColumn: CaseIterable {
  case cpu, memory, disk

  var column: Table.Column {
    switch self {
    case .cpu: .right("CPU", .drop(2))
    case .memory: .right("MEMORY", .drop(2))
    case .disk: .right("DISK FREE", .drop(4))
    }
  }

  func cell(of member: JSONValue) -> String? {
    let resources = member["resources"]
    return switch self {
    case .cpu: resources?["cpu"]?.double.map(Quantity.cores)
    case .memory: resources?["memory_bytes"]?.int.map(Quantity.bytes)
    case .disk: resources?["stores"]?.members?.compactMap { $0.value["free_bytes"]?.int }.min().map(Quantity.bytes)
    }
  }
}

/// Builds the query and formats the output of `ignareo nodes`. If the table is too wide, `.truncate` columns are
/// truncated and `.drop` columns are dropped, highest number first.
enum NodesCommand {
  /// A table with more rows than this gets a summary line.
  private static let maxRowsWithoutSummary = 10
  /// How many dead or departed members the table shows on a terminal, unless `--state` is given.
  private static let maxDepartedShown = 5
  private static let maxProblemsShown = 10
  /// The maximum width, in characters, of the list of members that suspect a member of having failed.
  private static let maxSuspectedByWidth = 16

  /// Builds the query string from the filter flags. Validation is left to the server, which may be newer and accept
  /// more values.
  static func query(_ flags: ScannedFlags) -> String {
    let items = ["state", "role", "tag"].flatMap { name in
      flags.values(name).map { Query.Item(name: name, value: $0) }
    }
    return items.isEmpty ? "" : "?" + Query(items: items).encoded
  }

  /// Formats a `GET /nodes` response (`{"cluster":{…},"nodes":[…]}`) as a table.
  ///
  /// - Parameter width: the available width, in terminal columns.
  static func table(_ response: JSONValue, width: Int = .max, omitting: Set<String> = []) -> String {
    let nodes = (response["nodes"]?.elements ?? []).filter { !omitting.contains($0["name"]?.string ?? "") }
    let hasFailures = nodes.contains { ($0["failed"]?.int ?? 0) > 0 }
    let hasTags = nodes.contains { $0["tags"]?.members?.isEmpty == false }
    let failed = hasFailures ? [Table.Column.right("FAILED", .drop(1))] : []
    let tags = hasTags ? [Table.Column.left("TAGS", .drop(2))] : []
    let resources = ResourceColumn.allCases.filter { column in nodes.contains { column.cell(of: $0) != nil } }
    var table = Table(
      [
        .left("NAME"), .left("ROLE"), .left("STATE", .truncate), .left("HTTP"), .left("GOSSIP", .drop(6)),
        .right("CAPACITY", .drop(5)), .right("RUNNING"), .right("QUEUED", .drop(3)), .right("DONE", .drop(0)),
        .right("RATE", .drop(4)), .left("SINCE", .drop(7)), .right("RTT MS", .drop(8)), .right("LAG MS", .drop(9)),
        .right("VERSION", .drop(10)),
      ] + failed + resources.map(\.column) + tags)
    for node in nodes {
      func text(_ key: String) -> String { node[key]?.string ?? "-" }
      func count(_ key: String) -> String { node[key]?.int.map(Quantity.count) ?? "-" }
      func number(_ key: String, _ format: (Double) -> String) -> String { node[key]?.double.map(format) ?? "-" }
      let pairs = (node["tags"]?.members ?? []).map { "\($0.key.string)=\($0.value.string ?? "")" }
      table.add(
        [
          text("name"), text("role"), state(node, isBrief: width < .max), text("http"), text("gossip"),
          count("capacity"), count("running"),
          count("queued"), count("done"), number("rate_per_s", Quantity.rate), text("since"),
          number("rtt_ms", formatMilliseconds),
          number("loop_lag_ms", formatMilliseconds), text("version"),
        ] + (hasFailures ? [count("failed")] : []) + resources.map { $0.cell(of: node) ?? "-" }
          + (hasTags ? [pairs.isEmpty ? "-" : pairs.joined(separator: " ")] : []))
    }
    return table.text(width: width)
  }

  /// Returns the names of the dead or departed members to omit, which are all but the most recent few. A fleet of spot
  /// instances has hundreds of such members.
  static func oldDepartedMembers(_ response: JSONValue) -> Set<String> {
    let departed = (response["nodes"]?.elements ?? []).filter { ["dead", "left"].contains($0["state"]?.string) }
    let oldestFirst = departed.sorted { $0["since"]?.string ?? "" < $1["since"]?.string ?? "" }
    return Set(oldestFirst.dropLast(maxDepartedShown).compactMap { $0["name"]?.string })
  }

  /// Returns a line with the cluster's totals, or nil if the table is short and complete.
  static func summary(_ response: JSONValue, omitted: Int) -> String? {
    guard omitted > 0 || response["nodes"]?.elements?.count ?? 0 > maxRowsWithoutSummary else { return nil }
    func count(_ name: String) -> Int { response["cluster"]?[name]?.int ?? 0 }
    let states = ["alive", "suspect", "dead", "left"].filter { $0 == "alive" || count($0) > 0 }
    return "nodes: \(states.map { "\(Quantity.count(count($0))) \($0)" }.joined(separator: ", ")); "
      + "\(Quantity.count(count("running"))) of \(Quantity.counted(count("capacity"), "slot")) in use"
      + (omitted == 0 ? "" : "; --state dead,left shows the \(Quantity.count(omitted)) not listed")
  }

  /// Returns warning lines: one for unauthenticated (`open`) members, and one per distinct problem.
  static func problems(_ response: JSONValue) -> [String] {
    let nodes = response["nodes"]?.elements ?? []
    let open = nodes.filter { $0["open"]?.bool == true && $0["state"]?.string == "alive" }.count
    let securityWarnings =
      open == 0
      ? []
      : [
        "ignareo nodes: \(Quantity.counted(open, "member")) open to anyone who can reach the port: "
          + "`ignareo help certs` explains how to secure the cluster"
      ]
    let problems = NodeGroup.withProblems(in: response)
    let omittedMembers = problems.dropFirst(maxProblemsShown).reduce(0) { $0 + $1.members.count }
    let lines =
      problems.prefix(maxProblemsShown).map { "\($0.names): \($0.text)" }
      + (omittedMembers == 0
        ? [] : ["--json shows the problems of \(Quantity.counted(omittedMembers, "other member"))"])
    return securityWarnings + lines.map { Table.printable("ignareo nodes: \($0)") }
  }

  /// Formats milliseconds with one decimal place.
  private static func formatMilliseconds(_ milliseconds: Double) -> String { "\((milliseconds * 10).rounded() / 10)" }

  /// Formats the STATE cell, such as `alive, slow`: the member's state, any further conditions, and the members that
  /// suspect it of having failed. `ejected` means that the coordinator has taken the node out of scheduling although it
  /// is alive. `open` means that the member accepts unauthenticated requests.
  private static func state(_ node: JSONValue, isBrief: Bool) -> String {
    var words = [node["state"]?.string ?? "-"]
    if node["standby"]?.bool == true { words.append("standby") }
    if node["slow"]?.bool == true { words.append("slow") }
    if node["ejected"]?.bool == true { words.append("ejected") }
    if node["draining"]?.bool == true { words.append("draining") }
    if node["open"]?.bool == true { words.append("open") }
    if [CertificateExpiry](ofMember: node).contains(where: { $0.time <= WallClock.now }) {
      words.append("certificate expired")
    }
    let suspecting = node["suspected_by"]
    let suspectingMembers = suspecting?.string.map { [$0] } ?? suspecting?.elements?.compactMap(\.string) ?? []
    let names = suspectingMembers.joined(separator: " ")
    // Show a count instead of a long list of names. One long cell would widen the column and push the load columns off
    // the terminal.
    let isCounted = isBrief && names.count > maxSuspectedByWidth
    if !suspectingMembers.isEmpty {
      words.append("by \(isCounted ? Quantity.counted(suspectingMembers.count, "member") : names)")
    }
    return words.joined(separator: ", ")
  }
}
