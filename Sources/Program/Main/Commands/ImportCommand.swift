import Coordinator
import Flags
import Gossip
import Loop

/// `ignareo import`, which copies a file-based journal into PostgreSQL.
extension Command {
  static let importJournal = Command(
    "import", "DIR", "copies a coordinator's data directory into PostgreSQL",
    examples: ["PGPASSWORD=… ignareo import ignareo-data --journal postgres://ignareo@database/ignareo"],
    details: """
      DIR is the --data of a stopped coordinator, or what `ignareo restore` made. The journal in the database must be \
      new or empty. An interrupted import leaves nothing that a coordinator would serve: repeat it.
      Afterwards, start the coordinators with the same --journal, --journal-name and --journal-key-file. DIR then \
      counts as a restored backup, so a coordinator that starts on it pauses its unfinished batches.
      """,
    flags: [
      Flag(
        "journal", .value("URL"), "the database: postgres://USER@HOST/NAME; the password comes from PGPASSWORD",
        env: .read)
    ] + DatabaseOptions.declarations + [Flag("json", .boolean, "print what was imported as JSON", env: .read)]
  ) { flags in
    let directory = try flags.operand("DIR")
    guard let url = flags.text("journal") else {
      throw UsageError("flag --journal: is missing; name the database, as in postgres://ignareo@database/ignareo")
    }
    let options = try DatabaseOptions(url: url, flags: flags)
    if let ignored = options.ignoredVariables { Terminal.say("ignoring unsupported variables: \(ignored)") }
    let (batches, pools, bytes) = try runOnLoop { loop in
      try await JournalImport.run(directory: directory, into: options, on: loop) {
        Terminal.say("waiting for the database: \($0)")
      }
    }
    JournalTotals(batches: batches, pools: pools, bytes: bytes).report("imported", asJSON: flags.has("json"))
    return .success
  }
}
