import Flags
import IgnareoClient

extension AnyFlag {
  static let coordinator = Flag(
    "coordinator", .value("URL,…"), "the coordinator and its standbys (default http://127.0.0.1:55555)",
    group: .cluster, rank: 1, env: .read)
  static let json = Flag("json", .boolean, "print the output as JSON", group: .output, env: .read)
  static let secure = Flag(
    "secure", .value("DIR"), "a secured cluster's directory, with its token and CA certificate", group: .cluster,
    rank: 2, env: .read)
  static let ca = Flag(
    "ca", .value("FILE"), "CA bundle for verifying the coordinator; the token comes from IGNAREO_TOKEN",
    group: .cluster, rank: 3, env: .read)
}

/// The flags and variables with which a client command finds a cluster and authenticates.
struct ClusterAccess: Sendable {
  private(set) var credentials = ClientCredentials()
  /// The `--ca` and `--secure` flags as the user gave them, for inclusion in suggested follow-up commands.
  private(set) var flagsText = ""
  /// Whether the coordinator's URL has a password and comes from `IGNAREO_COORDINATOR`.
  private(set) var hasPasswordInEnvironment = false
  private(set) var wantsJSON = false

  init() {}

  init(_ flags: ScannedFlags) throws(UsageError) {
    let token = FlagScanner.environment("IGNAREO_TOKEN").flatMap { $0.isEmpty ? nil : $0 }
    if let urls = FlagScanner.environment("IGNAREO_COORDINATOR") {
      hasPasswordInEnvironment = urls.contains("@") && urls == flags.text(.coordinator)
    }
    wantsJSON = flags.has(.json)
    let directory = flags.text(.secure)
    if let file = flags.text(.ca) { self.flagsText += " --ca \(Table.printable(file))" }
    if let directory { self.flagsText += " --secure \(Table.printable(directory))" }
    do { credentials = try ClientCredentials(token: token, caFile: flags.text(.ca), directory: directory) } catch {
      throw flags.error(flags.has(.ca) ? .ca : .secure, error.causes.joined())
    }
  }

  /// Parses `--coordinator`.
  func coordinators(_ flags: ScannedFlags) throws(UsageError) -> CoordinatorGroup {
    let addresses = (flags.text(.coordinator) ?? CoordinatorURL.defaultAddress).split(separator: ",").map(String.init)
    do { return CoordinatorGroup(try CoordinatorURL.list(addresses, credentials)) } catch {
      throw flags.error(.coordinator, error.causes.joined())
    }
  }
}
