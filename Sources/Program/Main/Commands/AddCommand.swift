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
    let id = try BatchID(flags.operand("ID", of: 2))
    let plan = try AddPlan(flags, file: flags.operands.dropFirst().first)
    return try ClusterClient.show(flags, as: BatchCommand.text(of:)) {
      try await plan.send(to: .tasks(batch: id.description), $0)
    }
  }

  static let close = Command(
    "close", "ID", "closes an open batch, which then finishes with its last task",
    examples: ["ignareo close ID"], flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    return try ClusterClient.show(flags, as: BatchCommand.text(of:)) {
      try await $0.fetchJSON("/batches/\(id)/close", method: "POST")
    }
  }
}
