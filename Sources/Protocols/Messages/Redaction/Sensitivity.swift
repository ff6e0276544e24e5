package import HTTP

/// Whether a request's header or query parameter authenticates the client.
///
/// APIs put keys under any name, so precautions (masking, skipping action links) distrust what is `unknown`, whereas
/// failing a task takes a `credential`. Stored jobs leave credentials out of a row's identity, so that class cannot
/// change without a migration.
package enum Sensitivity {
  case credential, unknown, `public`

  private static let publicHeaders: Set = [
    "cache-control", "connection", "date", "dnt", "expect", "from", "host", "keep-alive", "origin", "pragma", "prefer",
    "priority", "range", "referer", "sec-gpc", "te", "traceparent", "upgrade-insecure-requests", "user-agent",
    "x-request-id", "x-requested-with",
  ]
  private static let publicPrefixes = ["accept", "content-", "if-", "sec-fetch-", "sec-ch-"]
  /// Keys that identify a message, and not its sender.
  private static let messageKeys = ["idempoten", "partition", "routing"]
  /// Not `key` or `token`, which often name the thing that a request is about.
  private static let credentialParameters: Set = [
    "access_token", "api-key", "api_key", "api_token", "apikey", "auth_token", "private_token",
  ]
  private static let longestPlainWord = 12

  /// - Parameter variesByRow: a name such as `X-Object-Key` may be data if each row has its own value.
  package init(header: String, variesByRow: Bool = false) {
    let name = header.lowercased()
    self =
      switch CredentialName(header.utf8) {
      case .unrelated:
        Self.publicHeaders.contains(name) || Self.publicPrefixes.contains(where: name.hasPrefix) ? .public : .unknown
      case .ambiguous where variesByRow: .unknown
      case .ambiguous, .certain: Self.messageKeys.contains { name.contains($0) } ? .unknown : .credential
      }
  }

  /// - Parameter value: decoded.
  package init(parameter name: String, value: String) {
    if Self.isCredential(parameter: name) {
      self = .credential
    } else if name.lowercased() == "key", Self.isPlainWord(value) {
      self = .public
    } else {
      self = CredentialName(name.utf8) == .unrelated ? .public : .unknown
    }
  }

  /// Whether a parameter of the URL is not `public`.
  package static func mayHaveKey(_ url: ParsedURL) -> Bool {
    guard let query = url.query else { return false }
    return Query(query.utf8).items.contains { Sensitivity(parameter: $0.name, value: $0.value) != .public }
  }

  /// The name alone decides that, at a fraction of the cost of a full classification.
  package static func isCredential(parameter name: some StringProtocol) -> Bool {
    credentialParameters.contains(name.lowercased())
  }

  private static func isPlainWord(_ text: String) -> Bool {
    text.dropFirst(longestPlainWord).isEmpty && text.allSatisfy(\.isLetter)
      && !text.dropFirst().contains(where: \.isUppercase)
  }
}
