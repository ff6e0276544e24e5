import Flags
import JSON

/// `ignareo add` and `ignareo close`, which work on an open batch (one that accepts more tasks until it is closed).
extension Command {
  static let add = Command(
    "add", "ID FILE|-", "adds tasks to an open batch, atomically",
    examples: ["ignareo add ID more.txt"],
    details: """
      The batch must have been submitted with --open. FILE is as for `ignareo submit`, at most 64 MiB per call.
      """,
    flags: ClusterClient.flags + AddPlan.flags
  ) { flags in
    guard let first = flags.operands.first, !first.isEmpty else { throw UsageError(origin: "ID", reason: "is missing") }
    try flags.expectOperands(atMost: 2)
    let id = try BatchID(first)
    let plan = try AddPlan(flags, file: flags.operands.dropFirst().first)
    let wantsJSON = flags.has("json")
    return try ClusterClient.run(flags) { client in
      guard let response = try await plan.send(to: .tasks(batch: id.description), client) else { return .success }
      Terminal.write(wantsJSON ? response.line : BatchStatus(response).map(BatchCommand.text) ?? response.line)
      return .success
    }
  }

  static let close = Command(
    "close", "ID", "closes an open batch, which then finishes with its last task",
    examples: ["ignareo close ID"], flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    let wantsJSON = flags.has("json")
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON("/batches/\(id)/close", method: "POST")
      Terminal.write(wantsJSON ? response.line : BatchStatus(response).map(BatchCommand.text) ?? response.line)
      return .success
    }
  }
}
