package import Flags
import Gossip
package import Role

/// A coordinator's startup configuration, parsed from its command-line flags.
package struct CoordinatorConfiguration: Sendable {
  package enum JournalKind: Sendable { case files, memory, postgres(DatabaseOptions) }

  package var cluster: ClusterOptions
  /// The directory that holds the journal and the saved list of peers.
  package var dataDirectory: String
  package var journal: JournalKind
  /// The retention limits for finished batches (`--keep`).
  package var retention: Retention
  /// The secret for signing webhook requests. If nil, they are not signed.
  package var callbackSecret: CallbackSecret?
  /// The path of the file from which `callbackSecret` was read.
  package var callbackSecretFile: String?

  /// Creates a configuration with the documented defaults.
  package init(cluster: ClusterOptions = ClusterOptions()) {
    self.cluster = cluster
    dataDirectory = "ignareo-data"
    journal = .files
    retention = .standard
  }

  /// - Throws: a usage error that names the flag.
  package init(flags: ScannedFlags) throws(UsageError) {
    self.init(cluster: try ClusterFlags.options(from: flags, role: .coordinator))
    if let directory = flags.text("data") {
      guard !directory.isEmpty else { throw flags.error("data", "requires a directory") }
      dataDirectory = directory
    }
    journal = try Self.journal(flags)
    if let text = flags.text("keep") { retention = try Retention(text) }
    if let path = flags.text("callback-secret-file") {
      callbackSecret = try CallbackSecret.reading(file: path, flag: "callback-secret-file")
      callbackSecretFile = path
    }
  }

  private static func journal(_ flags: ScannedFlags) throws(UsageError) -> JournalKind {
    let text = flags.text("journal") ?? "files"
    // Treat any value with a colon or an equals sign as a database URL. It may contain a password, which the error
    // below would quote.
    if text.contains(where: ":=".contains) { return .postgres(try DatabaseOptions(url: text, flags: flags)) }
    guard text == "files" || text == "memory" else {
      throw flags.error("journal", "must be files or memory, or a URL such as postgres://user@host/database")
    }
    try flags.refuse(onCommandLine: DatabaseOptions.declarations, "needs --journal postgres://user@host/database")
    return text == "files" ? .files : .memory
  }

  /// The flags common to all cluster members, followed by the coordinator's own.
  package static var declarations: [AnyFlag] {
    ClusterFlags.declarations(for: .coordinator) + [
      Flag("data", .value("DIR"), "data directory for batches and results (default ./ignareo-data)", env: .read),
      Flag(
        "keep", .value("AGE,SIZE"), "retention of finished batches: maximum age and size (default 7d,20GiB)", env: .read
      ),
      Flag(
        "callback-secret-file", .value("FILE"), "file whose first line is the secret for signing webhooks", env: .read),
      Flag(
        "journal", .value("KIND"), "files (default), memory (lost on restart), or postgres://… for failover", env: .read
      ),
    ] + DatabaseOptions.declarations
  }
}
