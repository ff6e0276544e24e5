import Digests
import JSON
import Messages

/// The `auth` argument of an `http` task. Error messages never include its credentials.
package enum Authorization: Sendable {
  /// The value of the `Authorization` header.
  case header(String)
  indirect case digest(user: String, password: String)
  indirect case oauth2(OAuthCredentials)

  package static let schemes = ["basic", "digest", "bearer"]

  init(_ argument: Argument, _ urls: URLRules) throws(ArgumentError) {
    let schemes = Self.schemes + ["oauth2"]
    let members = try argument.members()
    if let other = members.first(where: { !schemes.contains($0.name) }) {
      throw other.argument.unknown(among: schemes)
    }
    guard members.count == 1, let (scheme, value) = members.first else {
      throw argument.invalid("must have one of \(schemes.joined(separator: ", "))")
    }
    switch scheme {
    case "bearer": self = .header("Bearer \(try Self.token(value))")
    case "oauth2": self = .oauth2(try OAuthCredentials(value, urls))
    case "digest":
      let (user, password) = try Self.credentials(value)
      self = .digest(user: user, password: password)
    default:
      let credentials = try Self.credentials(value)
      guard !credentials.user.utf8.contains(UInt8(ascii: ":")) else {
        throw value.invalid("must not have a colon in the user name")
      }
      let text = Base64.encode(Array("\(credentials.user):\(credentials.password)".utf8))
      self = .header("Basic \(text)")
    }
  }

  private static func token(_ argument: Argument) throws(ArgumentError) -> String {
    let token = try argument.string()
    guard !token.isEmpty, token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) else {
      throw argument.invalid("must be a token without whitespace; check for a trailing newline")
    }
    return token
  }

  private static func credentials(_ argument: Argument) throws(ArgumentError) -> (user: String, password: String) {
    guard let texts = argument.value.elements?.map(\.string), texts.count == 2, let user = texts[0],
      let password = texts[1]
    else { throw argument.invalid("must be a list of two strings: user and password") }
    return (user, password)
  }
}
