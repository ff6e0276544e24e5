import JSON
import Messages

/// `auth.oauth2`: a client that gets tokens with the client credentials grant (RFC 6749, section 4.4).
package struct OAuthCredentials: Hashable, Sendable {
  /// A further field of the token request.
  package struct Parameter: Hashable, Sendable {
    package let name: String
    package let value: String

    package var isSecret: Bool { CredentialName(name.utf8) == .certain || name.hasSuffix("assertion") }
  }

  static let schema =
    #"{"type":"object","properties":{"token_url":{"type":"string"},"client_id":{"type":"string"},"#
    + #""client_secret":{"type":"string"},"scope":{"type":["string","null"]},"params":{"type":["object","null"],"#
    + #""additionalProperties":{"type":["string","array"],"items":{"type":"string"}}}},"#
    + #""required":["token_url","client_id","client_secret"],"additionalProperties":false}"#

  package static let requiredFields = ["token_url", "client_id", "client_secret"]
  /// All but `params`.
  package static let textFields = requiredFields + ["scope"]
  private static let maximumParameters = 64
  /// These grants are rejected, because every node sends the grant again for each token, and a provider may revoke them
  /// when they are reused.
  private static let singleUseGrants = ["authorization_code", "refresh_token"]

  package let url: String
  package let id: String
  package let secret: String
  package let scope: String?
  /// Sorted by name, so that equal clients share a token. A name may repeat, as `resource` does (RFC 8707).
  package let parameters: [Parameter]

  init(_ argument: Argument, _ urls: URLRules) throws(ArgumentError) {
    let members = try argument.members().filter { !$0.argument.value.isNull }
    if let other = members.first(where: { !Self.textFields.contains($0.name) && $0.name != "params" }) {
      let error = other.argument.unknown(among: Self.textFields + ["params"])
      throw ArgumentError("\(error.message). Further parameters go in params", pointer: error.pointer)
    }
    func member(_ name: String) -> Argument? { members.first { $0.name == name }?.argument }
    guard let url = member("token_url"), let id = member("client_id"), let secret = member("client_secret") else {
      throw argument.invalid("must have token_url, client_id and client_secret")
    }
    self.url = try urls.target(url).url
    self.id = try id.string()
    self.secret = try secret.string()
    scope = try member("scope")?.string()
    parameters = try member("params").map(Self.parameters) ?? []
  }

  /// Identifies whose data the tokens give access to. It includes the parameters, which may select a tenant or a user,
  /// but no secrets, so it stays the same when a secret is rotated.
  package var account: String { id + parameters.filter { !$0.isSecret }.map { "\n\($0.name)=\($0.value)" }.joined() }

  private static func parameters(_ argument: Argument) throws(ArgumentError) -> [Parameter] {
    var parameters: [Parameter] = []
    for (name, member) in try argument.members().sorted(by: { $0.name < $1.name }) {
      guard !textFields.contains(name) else { throw member.invalid("belongs in oauth2 itself, not in params") }
      for element in member.value.kind == .array ? try member.elements() : [member] {
        let value = try element.string()
        guard name != "grant_type" || !singleUseGrants.contains(value) else {
          throw element.invalid("cannot be \(value), which may be valid only once; pass its token as auth.bearer")
        }
        guard parameters.count < maximumParameters else {
          throw argument.invalid("must have at most \(maximumParameters) values")
        }
        parameters.append(Parameter(name: name, value: value))
      }
    }
    return parameters
  }
}
