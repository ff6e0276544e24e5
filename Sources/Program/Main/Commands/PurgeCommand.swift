/// `ignareo purge`, which deletes a finished batch.
enum PurgeCommand {
  static let command = Command(
    "purge", "ID", "deletes a finished batch with its results, to free space",
    examples: ["ignareo purge ID"],
    flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    return try ClusterClient.run(flags) { client in
      try await client.sendIgnoringResponse("/batches/\(id)?purge=true", method: "DELETE")
      return .success
    }
  }
}
