import Flags
import HTTP
import Loop
import Net
import Role

/// The credentials with which a client command connects to a secured cluster: an access token and the CA certificates
/// to trust.
struct ClusterAccess: Sendable {
  private static let maxFileBytes = 1 << 20

  var token: String?
  /// The CA bundle in PEM format, or nil to use the system's CAs.
  var caBundle: String?
  /// The `--ca` and `--secure` flags as the user gave them, for inclusion in suggested follow-up commands.
  private(set) var flagsText = ""
  /// Whether the coordinator's URL has a password and comes from `IGNAREO_COORDINATOR`.
  private(set) var hasPasswordInEnvironment = false

  static let flags = [
    Flag("secure", .value("DIR"), "a secured cluster's directory, with its token and CA certificate"),
    Flag("ca", .value("FILE"), "CA bundle for verifying the coordinator; the token comes from IGNAREO_TOKEN"),
  ]

  init() {}

  init(_ flags: ScannedFlags) throws(UsageError) {
    token = FlagScanner.environment("IGNAREO_TOKEN").flatMap { $0.isEmpty ? nil : $0 }
    if let urls = FlagScanner.environment("IGNAREO_COORDINATOR") {
      hasPasswordInEnvironment = urls.contains("@") && urls == flags.text("coordinator")
    }
    let directory = flags.text("secure")
    if let file = flags.text("ca") { self.flagsText += " --ca \(Table.printable(file))" }
    if let directory { self.flagsText += " --secure \(Table.printable(directory))" }
    if let file = flags.text("ca") ?? directory.map({ "\($0)/\(CredentialFiles.Name.caBundle)" }) {
      do { caBundle = try Self.text(file) } catch {
        throw flags.error(flags.has("ca") ? "ca" : "secure", "\(file) cannot be read: \(error.reason)")
      }
    }
    guard token == nil, let directory else { return }
    // Use the token of the most privileged role that is present. The CA's directory has a token for every role, but a
    // user's copy may have only some.
    token = AccessRole.allCases.reversed().lazy.compactMap { try? Self.text("\(directory)/\($0.rawValue).token") }.first
    token = token.map { String($0.prefix { !$0.isWhitespace }) }
  }

  /// Reads a file. A directory is treated as an empty file, because a container runtime mounts a directory when the
  /// source file is missing, and plain HTTP needs no CA.
  private static func text(_ path: String) throws(FileError) -> String {
    let file = try File(path)
    return String(decoding: (try? file.readToEnd(limit: maxFileBytes)) ?? [], as: UTF8.self)
  }

  func authenticate(_ request: inout HTTPClientRequest, at url: CoordinatorURL) {
    if let basicAuth = url.basicAuth {
      // A request has only one `Authorization` header, so the token is sent in the login cookie, as a browser sends it.
      request.headers["Authorization"] = basicAuth
      if let token { request.headers["Cookie"] = "\(LoginPage.cookie)=\(token)" }
    } else if let token {
      request.headers["Authorization"] = "Bearer \(token)"
    }
    request.caBundle = caBundle
  }
}
