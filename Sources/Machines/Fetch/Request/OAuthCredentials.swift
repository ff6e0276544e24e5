import JSON
import Messages

/// `auth.oauth2`: a client that gets tokens with the client credentials grant (RFC 6749, section 4.4).
package struct OAuthCredentials: Hashable, Sendable {
  static let schema =
    #"{"type":"object","properties":{"token_url":{"type":"string"},"client_id":{"type":"string"},"#
    + #""client_secret":{"type":"string"},"scope":{"type":["string","null"]}},"#
    + #""required":["token_url","client_id","client_secret"],"additionalProperties":false}"#

  private static let fields = ["token_url", "client_id", "client_secret", "scope"]

  package let url: String
  package let id: String
  package let secret: String
  package let scope: String?

  init(_ argument: Argument, _ urls: URLRules) throws(ArgumentError) {
    let members = try argument.members().filter { !$0.argument.value.isNull }
    if let other = members.first(where: { !Self.fields.contains($0.name) }) {
      throw other.argument.unknown(among: Self.fields)
    }
    func member(_ name: String) -> Argument? { members.first { $0.name == name }?.argument }
    guard let url = member("token_url"), let id = member("client_id"), let secret = member("client_secret") else {
      throw argument.refused("must have token_url, client_id and client_secret")
    }
    (self.url, self.id, self.secret) = (try urls.target(url).url, try id.string(), try secret.string())
    scope = try member("scope")?.string()
  }
}
