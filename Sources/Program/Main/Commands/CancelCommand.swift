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
      let response = try await client.fetchJSON("/batches/\(id)", method: "DELETE")
      Terminal.write(wantsJSON ? response.line : BatchStatus(response).map(BatchCommand.text) ?? response.line)
      return .success
    }
  }
}
