import Flags
import HTTP
import Loop
import Net
import Role

/// What opens a locked cluster to a client command: a token, and whom to believe.
struct ClusterAccess: Sendable {
  private static let fileBytes = 1 << 20

  var token: String?
  /// PEM text; nil: the system's authorities.
  var authorities: String?
  /// The flags that named them, for commands that people are told to give next.
  private(set) var flags = ""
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
    let folder = flags.text("secure")
    if let file = flags.text("ca") { self.flags += " --ca \(Table.printable(file))" }
    if let folder { self.flags += " --secure \(Table.printable(folder))" }
    if let file = flags.text("ca") ?? folder.map({ "\($0)/\(CredentialFiles.Name.caBundle)" }) {
      do { authorities = try Self.text(file) } catch {
        throw flags.error(flags.has("ca") ? "ca" : "secure", "\(file) cannot be read: \(error.reason)")
      }
    }
    guard token == nil, let folder else { return }
    // The authority's own folder has one for each role; who was given less finds what he was given.
    token = AccessRole.allCases.reversed().lazy.compactMap { try? Self.text("\(folder)/\($0.rawValue).token") }.first
    token = token.map { String($0.prefix { !$0.isWhitespace }) }
  }

  /// A directory counts as empty: a container mounts one for a missing file, and plain HTTP needs no CA.
  private static func text(_ path: String) throws(FileError) -> String {
    let file = try File(path)
    return String(decoding: (try? file.readToEnd(limit: fileBytes)) ?? [], as: UTF8.self)
  }

  func authenticate(_ request: inout HTTPClientRequest, at url: CoordinatorURL) {
    if let basicAuth = url.basicAuth {
      // A request has only one `Authorization` header, so the token goes where a browser sends it.
      request.headers["Authorization"] = basicAuth
      if let token { request.headers["Cookie"] = "\(LoginPage.cookie)=\(token)" }
    } else if let token {
      request.headers["Authorization"] = "Bearer \(token)"
    }
    request.caBundle = authorities
  }
}
