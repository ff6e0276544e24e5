import Flags
import IgnareoClient
import Job

/// `ignareo report`, which saves a batch's HTML report.
extension Command {
  static let report = Command(
    "report", "ID", "writes a batch's report as a self-contained HTML file",
    examples: ["ignareo report ID --output report.html"],
    details: """
      The report shows the outcome, each kind of failure with an example, and the last 15 minutes by host.
      On a terminal it is saved as batch-ID.html in the working directory.
      """,
    flags: [
      .coordinator, .secure, .ca,
      Flag(
        "output", .value("FILE"), "the file to write (default: standard output, unless it is a terminal)", env: .read),
    ]
  ) { flags in
    let id = try BatchID(flags)
    let path = flags.text("output") ?? (Terminal.outputIsTerminal ? "batch-\(id).html" : "-")
    let output = try OutputFile(path)
    return try ClusterClient.run(flags) { client in
      try await ReportCommand.save(id, to: output, client)
      if !output.isStandardOutput { Terminal.say("saved as \(path)") }
      return .success
    }
  }
}

enum ReportCommand {
  /// Downloads the report and writes it to `output`. If the download fails, an existing file is left unchanged.
  static func save(_ id: BatchID, to output: OutputFile, _ client: ClusterClient) async throws(Failure) {
    let page = try await client.send(client.request("/batches/\(id)/report")).body
    output.begin()
    output.write(page)
    output.flush()
    if let failure = output.failure { throw Failure(failure) }
  }
}
