package import Flags
import Gossip
package import Role

/// What a coordinator is told at its start.
package struct CoordinatorConfiguration: Sendable {
  package enum JournalKind: Sendable { case files, memory, postgres(DatabaseOptions) }

  package var cluster: ClusterOptions
  /// The folder of the journal and of the remembered peers.
  package var dataFolder: String
  package var journal: JournalKind
  package var keep: Retention
  /// Signs what callbacks are told; nil: they are not signed.
  package var callbackSecret: CallbackSecret?
  /// Where the secret was read.
  package var callbackSecretFile: String?

  /// The contract's defaults.
  package init(cluster: ClusterOptions = ClusterOptions(role: .coordinator)) {
    self.cluster = cluster
    dataFolder = "ignareo-data"
    journal = .files
    keep = .standard
  }

  /// - Throws: a usage error that names the flag.
  package init(flags: ScannedFlags) throws(UsageError) {
    self.init(cluster: try ClusterFlags.options(from: flags, role: .coordinator))
    if let folder = flags.text("data") {
      guard !folder.isEmpty else { throw flags.error("data", "requires a directory") }
      dataFolder = folder
    }
    journal = try Self.journal(flags)
    if let text = flags.text("keep") { keep = try Retention(text) }
    if let path = flags.text("callback-secret-file") {
      callbackSecret = try CallbackSecret.reading(file: path, flag: "callback-secret-file")
      callbackSecretFile = path
    }
  }

  private static func journal(_ flags: ScannedFlags) throws(UsageError) -> JournalKind {
    let text = flags.text("journal") ?? "files"
    // Whatever has a colon or an equals sign may hold a password, which the error below would quote.
    if text.contains(where: ":=".contains) { return .postgres(try DatabaseOptions(url: text, flags: flags)) }
    guard text == "files" || text == "memory" else {
      throw flags.error("journal", "must be files or memory, or a URL such as postgres://user@host/database")
    }
    if let flag = DatabaseOptions.declarations.first(where: { flags.isOnCommandLine($0.name) }) {
      throw flags.error(flag.name, "needs --journal postgres://user@host/database")
    }
    return text == "files" ? .files : .memory
  }

  /// The cluster's flags and a coordinator's own.
  package static var declarations: [Flag] {
    ClusterFlags.declarations(for: .coordinator) + [
      Flag("data", .value("DIR"), "data directory for batches and results (default ./ignareo-data)"),
      Flag("keep", .value("AGE,SIZE"), "retention of finished batches: maximum age and size (default 7d,20GiB)"),
      Flag("callback-secret-file", .value("FILE"), "file whose first line is the secret for signing webhooks"),
      Flag("journal", .value("KIND"), "files (default), memory (lost on restart), or postgres://… for failover"),
    ] + DatabaseOptions.declarations
  }

  package static func parse(_ arguments: [String]) throws(UsageError) -> CoordinatorConfiguration {
    let flags = try FlagScanner(declarations).scan(arguments)
    if let operand = flags.operands.first { throw UsageError("'\(operand)': a coordinator accepts only flags") }
    return try CoordinatorConfiguration(flags: flags)
  }
}
