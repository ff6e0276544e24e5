import Flags
import HTTP
import JSON

extension Command {
  static let why = Command(
    "why", "ID [TASK]", "explains what a batch is waiting for, or the state of one task (by index or id)",
    examples: ["ignareo why ID", "ignareo why ID 42"],
    flags: ClusterClient.flags
  ) { flags in
    guard let first = flags.operands.first else { throw UsageError(origin: "ID", reason: "is missing") }
    let id = try BatchID(first)
    try flags.expectOperands(atMost: 2)
    let task = flags.operands.dropFirst().first
    return try ClusterClient.run(flags) { client in
      var index = task.flatMap { Int($0) }
      if let task, index == nil { index = try await WhyCommand.index(of: task, in: id, client) }
      let response = try await client.fetchJSON("/batches/\(id)" + (index.map { "/tasks/\($0)" } ?? ""))
      if client.wantsJSON {
        Terminal.write(response.line)
      } else {
        // If the coordinator's storage limit is reached (`fullStorage`), tasks appear to wait for capacity. Only the
        // batch's status reports that real cause, so fetch it for such a task.
        let isQueuedTask = index != nil && response["waiting_for"]?.string == "capacity"
        let storage = BatchStatus(isQueuedTask ? try await client.fetchJSON("/batches/\(id)") : response)?.fullStorage
        var text = index == nil ? WhyCommand.batch(response) : WhyCommand.task(response, showsReason: storage == nil)
        // `last_in_line` is the index of a task at the end of the longest queue for a limit.
        if index == nil, let last = response["last_in_line"]?.int {
          // The task may have finished since the first request, in which case it has no queue position to report.
          let task = try await client.fetchJSON("/batches/\(id)/tasks/\(last)")
          if response["silent_lease"] == nil, let line = WhyCommand.limit(task) {
            text.append("Task \(last), one of the last: \(line).")
          }
        }
        if index == nil, let batch = BatchStatus(response), !batch.hasEnded, batch.failing != nil || batch.error > 0 {
          let errors = try await client.fetchJSON("/batches/\(id)/errors")
          // Failures are more often the root cause than the backlog that they produce, so list them directly after the
          // counts.
          text.insert(contentsOf: WhyCommand.failures(errors), at: 1)
          if let advice = await OverloadAdvice.text(for: batch, errors: errors, client) { text.append(advice) }
        }
        // Report the storage limit first, because no other fix has an effect until there is space.
        text.insert(contentsOf: storage?.sentences ?? [], at: 0)
        // The explanation is still useful if the nodes cannot be listed, so ignore that error.
        if let nodes = try? await client.poll("/nodes?role=node") { text += WhyCommand.problems(nodes) }
        let lines = text.map { HelpTable.wrappingLongLines(Table.printable($0), to: Terminal.outputColumns) + "\n" }
        Terminal.write(lines.joined() + WhyCommand.diagnostics(response))
      }
      return .success
    }
  }
}

/// Builds the text of `ignareo why` from the coordinator's JSON responses. Each returned string is printed on its own
/// line.
///
/// A task's key (usually its host) groups the tasks that share a rate or concurrency limit. A lease grants a node the
/// use of that limit for a bounded time. A response has `silent_lease` if the holder of such a lease has stopped
/// responding.
enum WhyCommand {
  /// Finds the index of the task whose user-defined ID is `task`. Each request searches only part of the batch, so this
  /// pages through it.
  fileprivate static func index(
    of task: String, in id: BatchID, _ client: ClusterClient
  ) async throws(Failure) -> Int {
    var next: Int? = 0
    while let after = next {
      let response = try await client.fetchJSON(
        "/batches/\(id)/tasks?id=\(PercentEncoding.encoded(task))&after=\(after)")
      if let index = response["index"]?.int { return index }
      next = response["next"]?.int
    }
    throw Failure("no task of batch \(id) has the id '\(Table.printable(task))'")
  }

  /// Explains what a batch is waiting for, given the response to `GET /batches/{id}`.
  static func batch(_ response: JSONValue) -> [String] {
    guard let batch = BatchStatus(response) else { return ["the coordinator's response is not a batch"] }
    guard !batch.hasEnded else {
      let failed = batch.notOK == 0 ? "" : "; `ignareo errors \(batch.id)` shows what failed"
      let ended = "\(Quantity.count(batch.done)) of \(Quantity.counted(batch.total, "task"))"
      return ["It waits for nothing: \(ended) have ended\(failed)."]
    }
    var lines = ["\(Quantity.count(batch.running)) running, \(Quantity.count(batch.queued)) queued."]
    lines += response["silent_node"].map(silentNode) ?? []
    // If the storage limit is reached, the caller explains that itself, so add nothing unless the batch is also paused.
    guard batch.fullStorage == nil || batch.isPaused else { return lines }
    if batch.isPaused {
      lines.append(batch.stopReason.map { "It is paused: \($0)." } ?? explainWait("paused", response))
    } else if let nodes = response["unreachable_nodes"]?.elements {
      lines.append(unreachable(nodes, response))
    } else if let lease = response["silent_lease"] {
      lines += unresponsiveLeaseHolder(lease)
    } else if let reason = response["waiting_for"]?.string {
      // If nothing runs, no slot is in use, and `detail` has the real cause.
      let isExplained = reason == "capacity" && batch.running == 0 && response["detail"] != nil
      if !isExplained { lines.append(explainWait(reason, response)) }
    }
    let waiting = response["waiting"]?.members ?? []
    if waiting.count > 1 {
      let parts = waiting.map { "\(Quantity.count($0.value.int ?? 0)) \($0.key.string)" }
      lines.append("By reason: \(parts.joined(separator: ", ")).")
    }
    if let pools = response["missing_items"]?.elements?.compactMap(\.string), !pools.isEmpty {
      lines.append("There are no items in \(pools.joined(separator: ", ")): `ignareo pool NAME add` adds some.")
    }
    if response["open"]?.bool == true, batch.queued + batch.running == 0 {
      let source = response["queue"]?.string.map { "from the queue \($0)" } ?? "until `ignareo close \(batch.id)`"
      lines.append("It is open: more tasks may come, \(source).")
    }
    if let detail = response["detail"]?.string { lines.append(detail) }
    if let secondsLeft = batch.secondsLeft, secondsLeft > 0,
      (response["silent_lease"] ?? response["silent_node"]) == nil
    {
      lines.append("At this rate it takes \(Quantity.span(seconds: secondsLeft)) more.")
    }
    return lines
  }

  /// Explains that no reachable node can run the tasks. The sentence names the unreachable nodes first, because they
  /// are a likelier cause than a missing task type or tag. `problems(_:of:)` adds details about those nodes.
  private static func unreachable(_ nodes: [JSONValue], _ batch: JSONValue) -> String {
    let types = batch["missing_task_types"]?.elements?.compactMap(\.string).joined(separator: ", ")
    let need = types.map { "the task type \($0): `ignareo tasks` lists theirs" } ?? "the tags that `where` asks for"
    let names = nodes.compactMap { $0["node"]?.string }.joined(separator: ", ")
    return "The coordinator cannot reach \(names), and no reachable node has \(need)."
  }

  /// Explains that tasks are waiting because the node that holds their limit's lease has stopped responding.
  private static func unresponsiveLeaseHolder(_ lease: JSONValue) -> [String] {
    let node = lease["node"]?.string ?? "?"
    let key = lease["key"]?.string ?? "a host"
    let silence = lease["silent_s"]?.double ?? 0
    let secondsUntilExpiry = lease["expires_in_s"]?.double ?? 0
    return [
      "Node \(node) holds the lease for the limit of \(key), "
        + "and has been silent for \(Quantity.span(seconds: silence)).",
      "It may still be sending requests, so other nodes wait until it responds or the lease expires: "
        + "\(Quantity.span(seconds: secondsUntilExpiry)) more at most.",
    ]
  }

  /// Explains that non-repeatable tasks wait until their silent node must have stopped them.
  private static func silentNode(_ wait: JSONValue) -> [String] {
    let tasks = Quantity.counted(wait["tasks"]?.int ?? 0, "non-repeatable task")
    let time = Quantity.span(seconds: wait["unknown_in_s"]?.double ?? 0)
    let lines = [
      "Node \(wait["node"]?.string ?? "?") does not respond, and may still be running \(tasks).",
      "Unless it returns, the result is unknown once the node must have stopped, in \(time) at most.",
    ]
    guard wait["extension"]?.bool == true else { return lines }
    return lines + [
      "That includes the extension which a node gives such tasks when its coordinator restarts. "
        + "Cancelling ends the wait, but does not stop a task until the node returns."
    ]
  }

  /// Describes up to three groups of nodes that have a problem.
  ///
  /// - Parameters:
  ///   - response: the body of `GET /nodes`.
  ///   - names: the nodes of interest; nil for all.
  static func problems(_ response: JSONValue, of names: Set<String>? = nil) -> [String] {
    let groups = NodeGroup.withProblems(in: response) { names?.contains($0) ?? true }
    return groups.prefix(3).map { "\($0.members.count == 1 ? "Node" : "Nodes") \($0.names): \($0.text)." }
  }

  /// Describes the most frequent cause of retries and the most frequent cause of final errors, given the response to
  /// `GET /batches/{id}/errors`.
  static func failures(_ errors: JSONValue) -> [String] {
    [("failing", "Attempts are failing and being retried"), ("groups", "Tasks have failed")].compactMap {
      member, lead in
      FailureCause.all(in: errors[member]).first.map { "\(lead): \($0.text). Example: \($0.message)" }
    }
  }

  /// Describes the state and the attempts of one task.
  ///
  /// - Parameter showsReason: false if the caller explains why the task is waiting.
  static func task(_ response: JSONValue, showsReason: Bool = true) -> [String] {
    var lines = ["Task \(response["index"]?.int ?? 0) is \(response["state"]?.string ?? "?")."]
    lines += response["silent_node"].map(silentNode) ?? []
    if let lease = response["silent_lease"] {
      lines += unresponsiveLeaseHolder(lease)
    } else if showsReason, let reason = response["waiting_for"]?.string {
      lines.append(limit(response) ?? explainWait(reason, response))
    }
    for attempt in response["attempts"]?.elements ?? [] {
      let prefix = "Attempt \(attempt["attempt"]?.int ?? 1) on \(attempt["node"]?.string ?? "?")"
      if let error = attempt["error"] {
        lines.append("\(prefix): \(error["code"]?.string ?? ""): \(error["message"]?.string ?? "")")
      } else if let sent = attempt["sent_at"]?.string {
        lines.append("\(prefix) is in progress; it was sent at \(sent).")
      } else {
        lines.append("\(prefix) took \(Quantity.milliseconds(attempt["duration_ms"]?.double ?? 0)).")
      }
    }
    if let error = response["result"]?["error"], response["attempts"]?.elements?.isEmpty != false {
      lines.append("\(error["code"]?.string ?? ""): \(error["message"]?.string ?? "")")
    }
    return lines
  }

  /// Returns the traceback and last output of the worker process that ran the task; empty if there are none. The caller
  /// must not wrap these lines.
  static func diagnostics(_ task: JSONValue) -> String {
    let error = task["result"]?["error"] ?? task["attempts"]?.elements?.compactMap { $0["error"] }.last
    let blocks = [("", error?["traceback"]), ("Last output:\n", task["result"]?["worker"]?["output"])]
    return blocks.compactMap { heading, block in
      guard let lines = block?.string?.split(separator: "\n") else { return nil }
      return "\n" + heading + lines.map { Table.printable(String($0)) + "\n" }.joined()
    }.joined()
  }

  /// Describes the task's position in the queue of its limit, such as `shop.example: 5/s allowed, 1,204 ahead, about 4
  /// min 01 s`. Returns nil if the task is not waiting for a limit.
  static func limit(_ task: JSONValue) -> String? {
    guard let limit = task["limit"], let ahead = limit["ahead"]?.int else { return nil }
    let time = limit["eta_s"]?.double.map { ", about \(Quantity.span(seconds: $0))" } ?? ""
    return
      "\(limit["key"]?.string ?? "its key"): \(LimitText.formatted(limit)) allowed, "
      + "\(Quantity.count(ahead)) ahead\(time)"
  }

  /// Explains a `waiting_for` value of the API, and how to resolve it.
  private static func explainWait(_ reason: String, _ response: JSONValue) -> String {
    let until = response["until"]?.string.map { ", until \($0)" } ?? ""
    let types = response["missing_task_types"]?.elements?.compactMap(\.string).joined(separator: ", ") ?? ""
    return switch reason {
    case "capacity":
      "It waits for capacity: all slots on the nodes are in use. Add nodes, or raise "
        + "--connections-per-host, --worker-processes or --capacity."
    case "dns": "It waits for DNS lookups. If that lasts, check the name servers in the nodes' /etc/resolv.conf."
    case "connection":
      "It waits for connections: the host is slow to accept them, or all that --connections-per-host allows are busy."
    case "host_down":
      "A host is down. Its tasks wait without using attempts until it responds again, for up to --outage-timeout."
    case "task_type":
      "No live node has the task type \(types.isEmpty ? "it needs" : types): `ignareo tasks` lists them."
    case "where": "No live node has the tags that `where` asks for: `ignareo nodes --json` shows theirs."
    case "limit": "It waits for a limit: the rate limit or concurrency limit is reached."
    case "backoff": "Failed tasks are in backoff before their next attempt\(until)."
    case "delay": "Its delay_s has not elapsed\(until)."
    case "node_suspect": "A node that has its tasks is not responding; failure detection takes a few seconds."
    case "paused": "It is paused: `ignareo resume ID` resumes it."
    default: "It waits for \(reason)."
    }
  }
}
