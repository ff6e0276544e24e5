import Fetch
import Flags
import JSON

extension AnyFlag {
  static let oauth2 = Flag(
    "oauth2", .repeated("NAME=VALUE", parse: oauthArgument),
    "OAuth 2: token_url, client_id, client_secret, and optionally scope, audience or any other parameter",
    group: .credentials, env: .ignored)

  /// Returns the `http` task's `auth` argument. Errors never quote a value, because it may be the client secret.
  private static func oauthArgument(_ texts: [String]) throws(UsageError) -> JSONValue? {
    var values: [String: [String]] = [:]
    for text in texts {
      guard let equalsIndex = text.firstIndex(of: "="), equalsIndex != text.startIndex else {
        throw UsageError("must have the form NAME=VALUE, such as client_id=me")
      }
      values[String(text[..<equalsIndex]), default: []].append(String(text[equalsIndex...].dropFirst()))
    }
    guard !values.isEmpty else { return nil }
    let missing = OAuthCredentials.requiredFields.filter { values[$0] == nil }
    guard missing.isEmpty else {
      throw UsageError("also needs \(missing.map { "--oauth2 \($0)=…" }.joined(separator: " "))")
    }
    let extraParameters = values.filter { !OAuthCredentials.textFields.contains($0.key) }.sorted { $0.key < $1.key }
    let client = JSONValue.object { client in
      for name in OAuthCredentials.requiredFields { client.member(name, ifPresent: values[name]?.last) }
      client.member("scope", ifPresent: values["scope"]?.joined(separator: " "))
      guard !extraParameters.isEmpty else { return }
      client.object("params") { for (name, texts) in extraParameters { $0.member(name, texts) } }
    }
    return .object { $0.member("oauth2", client) }
  }
}
