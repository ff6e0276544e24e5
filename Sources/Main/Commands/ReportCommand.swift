import Flags

extension Command {
  static let report = Command(
    "report", "ID", "a batch as one page that opens without a server",
    details: """
      How it went, what failed with an example each, and its last quarter of an hour by host.
      On a terminal the page is saved as batch-ID.html in the working folder.
      """,
    flags: ClusterClient.flags.filter { $0.name != "json" } + [
      Flag("output", .value("FILE"), "where the page goes (default: standard output, if that is no terminal)")
    ]
  ) { flags in
    let id = try BatchID(flags)
    let path = flags.text("output") ?? (Terminal.outputIsTerminal ? "batch-\(id).html" : "-")
    let output = try OutputFile(path)
    return try ClusterClient.run(flags) { client in
      try await ReportCommand.save(id, to: output, client)
      if !output.isStandardOutput { Terminal.say("saved as \(path)") }
      return .well
    }
  }
}

enum ReportCommand {
  /// A file that is there stays as it is where the coordinator gives no report.
  static func save(_ id: BatchID, to output: OutputFile, _ client: ClusterClient) async throws(Failure) {
    let page = try await client.send(client.request("/batches/\(id)/report")).body
    output.begin()
    output.write(page)
    output.flush()
    if let failure = output.failure { throw failure }
  }
}
