import Flags
import JSON

/// `ignareo cancel`, which cancels a batch.
extension Command {
  static let cancel = Command(
    "cancel", "ID", "cancels a batch's queued and running tasks; existing results are kept",
    examples: ["ignareo cancel ID"],
    flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    let wantsJSON = flags.has("json")
    return try ClusterClient.run(flags) { client in
      let answer = try await client.ask("/batches/\(id)", method: "DELETE")
      Terminal.write(wantsJSON ? answer.line : BatchStatus(answer).map(BatchCommand.text) ?? answer.line)
      return .well
    }
  }
}
