import Fetch
import Flags
import JSON

/// Converts the `--oauth2 NAME=VALUE` flags into OAuth 2 credentials for the `http` task.
enum OAuthFlag {
  static let flag = Flag(
    "oauth2", .repeated("NAME=VALUE"),
    "OAuth 2: token_url, client_id, client_secret, and optionally scope, audience or any other parameter",
    readsEnvironment: false)

  /// Returns the task's `auth` argument, or nil without the flag. Errors never quote a value, because it may be the
  /// client secret.
  static func argument(_ flags: ScannedFlags) throws(UsageError) -> JSONValue? {
    var values: [String: [String]] = [:]
    for text in flags.values("oauth2") {
      guard let equalsIndex = text.firstIndex(of: "="), equalsIndex != text.startIndex else {
        throw flags.error("oauth2", "must have the form NAME=VALUE, such as client_id=me")
      }
      values[String(text[..<equalsIndex]), default: []].append(String(text[equalsIndex...].dropFirst()))
    }
    guard !values.isEmpty else { return nil }
    let missing = OAuthCredentials.requiredFields.filter { values[$0] == nil }
    guard missing.isEmpty else {
      throw flags.error("oauth2", "also needs \(missing.map { "--oauth2 \($0)=…" }.joined(separator: " "))")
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
