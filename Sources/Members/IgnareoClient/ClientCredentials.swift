import HTTP
import Loop
import Net

/// The credentials with which a client connects to a secured cluster: an access token and the CA certificates to trust.
package struct ClientCredentials: Sendable {
  private static let maxFileBytes = 1 << 20

  package var token: String?
  /// The CA bundle in PEM format, or nil to use the system's CAs.
  package var caBundle: String?

  package init() {}

  /// - Parameter directory: a secured cluster's directory, which supplies what `token` and `caFile` do not.
  /// - Throws: `invalidInput` if the CA bundle cannot be read.
  package init(token: String?, caFile: String?, directory: String?) throws(ClientError) {
    if let file = caFile ?? directory.map({ "\($0)/\(CredentialFileName.caBundle)" }) {
      do { caBundle = try Self.text(file) } catch {
        throw ClientError(.invalidInput, "\(file) cannot be read: \(error.reason)")
      }
    }
    self.token = token ?? directory.flatMap(Self.token)
  }

  /// Returns the token of the most privileged role that is present. The CA's directory has a token for every role, but
  /// a user's copy may have only some.
  private static func token(in directory: String) -> String? {
    let texts = AccessRole.allCases.reversed().lazy.compactMap { try? text("\(directory)/\($0.rawValue).token") }
    return texts.first.map { String($0.prefix { !$0.isWhitespace }) }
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
