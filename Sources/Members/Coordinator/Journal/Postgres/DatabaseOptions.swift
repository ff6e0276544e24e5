package import Flags
import Glibc
import Loop
import Postgres

/// Selects a database and a journal in it: `--journal postgres://…` and the related flags.
package struct DatabaseOptions: Sendable {
  package static let declarations: [AnyFlag] = [
    Flag(
      "journal-name", .value("NAME"), "coordinators with the same database and name form a group (default default)",
      env: .read),
    Flag("journal-key-file", .value("FILE"), "the group's key for encrypting secrets in the database", env: .read),
  ]

  let url: PostgresURL
  let name: String
  let key: JournalKey?
  let keyFile: String?

  /// A comma-separated list of the libpq environment variables that are set but have no effect; nil if there are none.
  package var ignoredVariables: String? {
    url.ignoredVariables.isEmpty ? nil : url.ignoredVariables.joined(separator: ", ")
  }

  package init(url text: String, flags: ScannedFlags) throws(UsageError) {
    var environment: [String: String] = [:]
    for variable in PostgresURL.variables { environment[variable] = FlagScanner.environment(variable) }
    // libpq finds its files also in a service or container without HOME.
    if environment["HOME", default: ""].isEmpty {
      environment["HOME"] = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_dir) }
    }
    do throws(PostgresURL.Invalid) {
      url = try PostgresURL(text, environment: environment) { Directory.exists($0) }
    } catch {
      // Avoid `flags.error`, because it would quote the password.
      throw UsageError(origin: "flag --journal", reason: error.text)
    }
    // Erase the URL from the process's command line, because it may contain a password.
    CommandLineWiper.wipe(text)
    name = flags.text("journal-name") ?? "default"
    guard (1...63).contains(name.utf8.count),
      name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) })
    else { throw flags.error("journal-name", "must be 1 to 63 letters, digits, hyphens, underscores or dots") }
    keyFile = flags.text("journal-key-file")
    key = if let keyFile { try JournalKey(file: keyFile, flag: "journal-key-file") } else { nil }
  }
}
