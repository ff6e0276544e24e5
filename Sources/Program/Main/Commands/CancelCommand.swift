/// `ignareo cancel`, which cancels a batch.
extension Command {
  static let cancel = Command(
    "cancel", "ID", "cancels a batch's queued and running tasks; existing results are kept",
    examples: ["ignareo cancel ID"],
    flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    return try ClusterClient.show(flags, as: BatchCommand.text(of:)) {
      try await $0.fetchJSON("/batches/\(id)", method: "DELETE")
    }
  }
}
