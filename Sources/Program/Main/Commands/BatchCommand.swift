import Flags
import JSON
import Messages

/// `ignareo batch`, which shows the status of one batch.
extension Command {
  static let batch = Command(
    "batch", "ID", "shows a batch's progress, nodes and task durations",
    examples: ["ignareo batch ID", "ignareo batch ID --fail-if 'error>1%'"],
    details: """
      With --fail-if the exit status reflects the outcome of a finished batch.
      \(FailConditions.details)
      """, flags: ClusterClient.flags + [.failIf]
  ) { flags in
    let id = try BatchID(flags)
    let conditions = try flags[.failIf]
    conditions.warnings.forEach(Terminal.say)
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON("/batches/\(id)")
      client.print(response, as: BatchCommand.text(of: response))
      guard !conditions.all.isEmpty, let batch = BatchStatus(response) else { return .success }
      guard batch.hasEnded else {
        throw Failure(
          "--fail-if needs a finished batch; to wait for it, use `ignareo results \(id) --follow --fail-if …`")
      }
      return try await conditions.judge(batch, at: client)
    }
  }
}

/// Formats a batch's status as a table of labels and values.
enum BatchCommand {
  static func text(of response: JSONValue) -> String? { BatchStatus(response).map(text) }

  static func text(_ batch: BatchStatus) -> String {
    var table = Table([.left(""), .left("")])
    func add(_ label: String, _ value: String?) {
      if let value { table.add([label, value]) }
    }
    add("batch", batch.id)
    add("name", batch.name)
    add("state", batch.shownState)
    add("stopped", batch.stopReason)
    add("damaged", batch.corruption)
    add("created", batch.createdAt)
    add("finished", batch.finishedAt)
    add("tasks", Quantity.count(batch.total) + (batch.isGrowing ? " so far" : ""))
    for (label, count) in batch.counts { add(label, Quantity.count(count)) }
    if !batch.hasEnded {
      add("rate", batch.ratePerSecond.map(Quantity.rate))
      add("left", batch.secondsLeft.map(Quantity.span(seconds:)))
      add("priority", batch.priority.map(String.init))
      for limit in batch.limits { add("limit", "\(limit.words) for \(limit.key)") }
      add("waiting for", batch.waitingFor)
      add("failing attempts", batch.failing?.text)
    }
    add("duration", batch.duration.map(\.text))
    for share in batch.nodes { add("on \(share.node)", Quantity.count(share.tasks)) }
    return table.text() + SummaryReport.text(of: batch.warnings.entries)
  }
}

extension BatchStatus {
  /// The task counts to display, with their labels. Counts of zero are omitted, except for `ok`.
  var counts: [(String, Int)] {
    let states = [
      ("ok", ok), ("error", error), ("cancelled", cancelled), ("unknown", unknown), ("running", running),
      ("queued", queued), ("retried", retried), ("hedged", hedged), ("added", added),
    ]
    let reasons = skipped.map { ("skipped: \(Table.printable($0.reason))", $0.count) }
    return (states + reasons).filter { $0.0 == "ok" || $0.1 > 0 }
  }
}

extension BatchStatus.Percentiles {
  var text: String {
    zip(["p50", "p90", "p99", "max"], [p50, p90, p99, max])
      .map { "\($0) \(Quantity.milliseconds($1))" }.joined(separator: ", ")
  }
}

/// A batch ID from the command line, validated to be safe in a URL path.
struct BatchID: CustomStringConvertible, Sendable {
  let description: String

  init(_ flags: ScannedFlags) throws(UsageError) {
    try self.init(try flags.operand("ID"))
  }

  init(_ text: String) throws(UsageError) {
    // Only ASCII digits, letters and hyphens are allowed.
    guard text.utf8.allSatisfy({ (0x30...0x39).contains($0) || (0x61...0x7a).contains($0 | 0x20) || $0 == 0x2d }) else {
      throw UsageError(
        origin: "ID", reason: "'\(Table.printable(text))' is not a batch id; `ignareo batches` lists them")
    }
    description = text
  }
}
