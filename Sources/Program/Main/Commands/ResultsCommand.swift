import Clockwork
import Coordinator
import Flags
import Glibc
import IgnareoClient
import JSON
import Job
import Loop

/// `ignareo results`, which prints a batch's results from a coordinator or directly from its data directory.
extension Command {
  static let results = Command(
    "results", "ID", "prints a batch's results in completion order",
    examples: ["ignareo results ID -o results.csv", "ignareo results ID --follow --status error"],
    details: """
      Prints a table on a terminal, and NDJSON (one result per line) with --json or when redirected.
      --output results.csv writes a table for spreadsheets. Without --columns it has a column for each field in the \
      values of the first 1,000 results.
      If the connection drops, the command reconnects and resumes where it stopped.
      Exit status with --follow: 1 when a task failed or the batch was cancelled, as for `submit`.
      Without --follow, --output FILE of an unfinished batch gets the results so far, and the exit status is 1. It is \
      0 for a snapshot: standard output, --after, --data, or an open batch.
      \(FailConditions.details)
      With --data, results are read from a data directory, and no coordinator needs to run.
      """,
    flags: ClusterClient.flags + OutputChoice.flags + [
      Flag("after", .value("N"), "only results whose seq is above N (default 0)", env: .read),
      Flag("follow", .boolean, "stream results until the batch finishes", env: .read),
      Flag("status", .list("S"), "only results with this status: ok, error, cancelled, unknown", env: .read), .items,
      Flag("in-order", .boolean, "in input order instead of completion order", env: .read), .failIf,
      // Ignore `IGNAREO_DATA`. That variable configures a coordinator, and does not mean that the user wants to read
      // offline.
      Flag("data", .value("DIR"), "read results offline from a coordinator's data directory", env: .ignored),
    ]
  ) { flags in
    let plan = try ResultsPlan(flags)
    let output = try OutputFile(plan.outputChoice.path ?? "-")
    if let dataDirectory = plan.dataDirectory { return try plan.print(from: dataDirectory, to: output) }
    plan.conditions.warnings.forEach(Terminal.say)
    Signals.block([SIGINT, SIGTERM])
    return try ClusterClient.runUntilSignal(flags) { client in try await plan.run(client, output) }
  }
}

/// The parsed arguments of `ignareo results`, and the code that runs the command.
struct ResultsPlan {
  let id: BatchID
  /// Only results with a sequence number above this value are printed.
  let after: Int
  let follow: Bool
  /// The data directory to read (`--data`), or nil to read from a coordinator.
  let dataDirectory: String?
  let statuses: [String]
  let isInOrder: Bool
  /// The output file and format.
  let outputChoice: OutputChoice
  /// The `--fail-if` conditions, which determine the exit code.
  let conditions: FailConditions
  /// Whether the results may be shown as a table on a terminal. False if the user asked for a specific format or file.
  let mayBeTable: Bool
  /// Whether the output is a file that the user takes for all of the batch's results, without waiting for them.
  private let expectsFinishedBatch: Bool

  init(_ flags: ScannedFlags) throws(UsageError) {
    id = try BatchID(flags)
    after = try flags["after", .integer(in: 0...Int.max)] ?? 0
    follow = flags.has("follow")
    dataDirectory = flags.text("data")
    statuses = flags.values("status")
    outputChoice = try OutputChoice(flags)
    // Some outputs need input order, but `--after` counts in completion order and takes precedence.
    isInOrder = flags.has("in-order") || outputChoice.needsInputOrder && !flags.has("after")
    conditions = try flags[.failIf]
    // `.lines` is the default format, NDJSON. `split` is set if each result is split into several rows.
    mayBeTable =
      !flags.has(.json) && outputChoice.path == nil && outputChoice.format == .lines && outputChoice.split == nil
    expectsFinishedBatch = !follow && !flags.has("after") && !["-", "/dev/stdout"].contains(outputChoice.path ?? "-")
    if flags.has(.json), outputChoice.format != .lines {
      throw flags.error(.json, "the results cannot be JSON and a table of \(outputChoice.format) at once")
    }
    for status in statuses where !["ok", "error", "cancelled", "unknown"].contains(status) {
      throw flags.error("status", "'\(Table.printable(status))' is not one of ok, error, cancelled, unknown")
    }
    if isInOrder, flags.has("after") {
      throw flags.error("after", "counts in completion order; omit --in-order")
    }
    for flag in ["status", "in-order"] where dataDirectory != nil && flags.has(flag) {
      throw flags.error(flag, "needs a coordinator; omit --data")
    }
    if dataDirectory != nil, follow {
      throw UsageError("flag --follow: cannot follow a data directory; omit --data")
    }
    if !follow, flags.has(.failIf) {
      throw flags.error(.failIf, "needs a finished batch: add --follow, or see `ignareo batch ID --fail-if …`")
    }
  }

  /// Returns a writer that shows a table on a terminal, or else writes the format that the user chose.
  private func writer(_ output: OutputFile) -> ResultWriter {
    guard mayBeTable, Terminal.outputIsTerminal else { return ResultWriter(outputChoice, output, emit: Terminal.show) }
    return ResultWriter(ResultTable(names: outputChoice.columns, width: Terminal.outputColumns), output)
  }

  /// Prints the batch's results from a coordinator.
  func run(_ client: ClusterClient, _ output: OutputFile) async throws(Failure) -> ExitCode {
    // Fail immediately if the coordinator is unreachable from the start. `ResultReader` would treat that as a dropped
    // connection and keep retrying.
    let before = try await client.fetchJSON("/batches/\(id)")
    output.begin()
    let writer = writer(output)
    let reader = ResultReader(
      client.coordinator, id.description, after: after, statuses: statuses, isInOrder: isInOrder,
      validates: writer.parsesLines,
      onResult: writer.add,
      onIdle: writer.flush)
    do throws(Failure) {
      try await client.read(reader, follow: follow)
    } catch {
      writer.end()
      let (cause, status) = Task.isCancelled ? ("interrupted", .interrupted) : ("\(error)", error.status)
      // Suggest `--after` only if some results were printed, in completion order.
      guard [.unreachable, .interrupted].contains(status), reader.cursor > after, !isInOrder else {
        throw Failure(cause, status: status)
      }
      let outputFlag = output.isStandardOutput ? "" : " --output ANOTHER-FILE"
      throw Failure(
        "\(cause)\nResume with: ignareo results \(id) --after \(reader.cursor)\(outputFlag)", status: status)
    }
    let exitCode = try await conclude(client, writer, output)
    try checkCompleteness(of: writer, batch: before)
    return exitCode
  }

  /// Throws if the file may lack results. An open batch has no end to wait for.
  ///
  /// - Parameter batch: the batch's document from before the download, during which it may have ended.
  private func checkCompleteness(of writer: ResultWriter, batch: JSONValue) throws(Failure) {
    guard expectsFinishedBatch, batch["open"]?.bool != true, let status = BatchStatus(batch), !status.hasEnded else {
      return
    }
    let written = Quantity.counted(writer.count, statuses.isEmpty ? "result" : "matching result")
    throw Failure(
      "the batch had not finished, so the file may be incomplete: it has \(written), and the batch has "
        + "\(Quantity.counted(status.total, "task")). Add --follow to wait for all results."
        + (status.isPaused ? " The batch is paused; `ignareo why \(id)` explains it." : ""))
  }

  /// Completes the output, and derives the exit code from the batch's status.
  private func conclude(
    _ client: ClusterClient, _ writer: ResultWriter, _ output: OutputFile
  ) async throws(Failure) -> ExitCode {
    try finishOutput(writer, output)
    let document = try await client.fetchJSON("/batches/\(id)")
    if let corruption = document["damage"]?.string {
      throw Failure("the coordinator's journal is corrupt: \(corruption)")
    }
    guard follow, var status = BatchStatus(document) else { return .success }
    status.outputWarnings = writer.warnings
    return try await conditions.judge(status, at: client)
  }

  /// Prints the batch's results directly from a coordinator's data directory.
  func print(from dataDirectory: String, to output: OutputFile) throws -> ExitCode {
    guard let uuid = UUIDv7(id.description) else {
      throw UsageError(origin: "ID", reason: "'\(id)' is not a batch id; `ls \(dataDirectory)/batches` lists them")
    }
    let writer = writer(output)
    let corruption: String?
    do throws(JournalReader.Failure) {
      corruption = try JournalReader.readResults(of: uuid, in: dataDirectory, after: after) { line in
        if writer.count == 0 { output.begin() }
        writer.add(line.dropLast())
        if writer.count % 1000 == 0 { writer.flush() }
        return output.failure == nil
      }
    } catch {
      throw Failure(error.text)
    }
    if writer.count == 0 { output.begin() }
    try finishOutput(writer, output)
    if let corruption { throw Failure(corruption) }
    return .success
  }

  private func finishOutput(_ writer: ResultWriter, _ output: OutputFile) throws(Failure) {
    writer.end()
    if let failure = output.failure { throw Failure(failure) }
    guard !output.isStandardOutput, outputChoice.split == nil, let path = outputChoice.path else { return }
    Terminal.say("\(Quantity.counted(writer.count, "result")) in \(Table.printable(path))")
  }
}
