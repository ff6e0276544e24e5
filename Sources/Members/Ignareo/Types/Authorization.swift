internal import Digests
internal import HTTP
internal import JSON
internal import Net

/// `auth`: who asks. What it holds is never said in a message.
enum Authorization {
  static let schemes = ["basic", "digest", "bearer"]

  /// - Returns: the client whose token the request needs, for `oauth2`.
  static func read(_ argument: Argument, into request: inout HTTPClientRequest) throws(TaskFailure) -> OAuthClient? {
    let schemes = Self.schemes + ["oauth2"]
    let members = try argument.members()
    if let other = members.first(where: { !schemes.contains($0.name) }) {
      throw other.argument.unknown(among: schemes)
    }
    guard members.count == 1, let (scheme, value) = members.first else {
      throw argument.refused("must have one of \(schemes.joined(separator: ", "))")
    }
    guard !request.headers.contains("authorization") else {
      throw argument.refused("cannot be combined with an Authorization header")
    }
    switch scheme {
    case "bearer": request.headers.add("authorization", "Bearer \(try token(value))")
    case "oauth2": return try OAuthClient(value)
    case "digest": request.digest = try credentials(value)
    default:
      let credentials = try credentials(value)
      guard !credentials.user.utf8.contains(UInt8(ascii: ":")) else {
        throw value.refused("must not have a colon in the user name")
      }
      let text = Base64.encode(Array("\(credentials.user):\(credentials.password)".utf8))
      request.headers.add("authorization", "Basic \(text)")
    }
    return nil
  }

  private static func token(_ argument: Argument) throws(TaskFailure) -> String {
    let token = try argument.string()
    guard !token.isEmpty, token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
      throw argument.refused("must be a token without whitespace; check for a trailing newline")
    }
    return token
  }

  private static func credentials(_ argument: Argument) throws(TaskFailure) -> HTTPClientRequest.Credentials {
    guard let texts = argument.value.elements?.map(\.string), texts.count == 2, let user = texts[0],
      let password = texts[1]
    else { throw argument.refused("must be a list of two strings: user and password") }
    return HTTPClientRequest.Credentials(user: user, password: password)
  }
}
