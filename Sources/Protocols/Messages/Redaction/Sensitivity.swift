package import HTTP

/// A classification of whether a request header or query parameter authenticates the client.
///
/// APIs accept keys under arbitrary names, so an `unknown` item gets the same precautions as a `credential`. Its value
/// is masked, and a crawl that sends it skips links that may trigger an action, such as logging out. However, only a
/// `credential` counts as evidence for a sanity check that can fail a task, such as `Check.loginPage`, which detects a
/// redirect to a login page.
///
/// A job (a resumable command, such as `ignareo run`) makes a request for each row of its input. A stored job
/// identifies each row by that request, with the credentials left out. Changing what counts as a `credential` would
/// change those identities, so stored jobs would have to be migrated.
package enum Sensitivity {
  /// - `credential`: The item authenticates the client, as `Authorization` does.
  /// - `unknown`: The item may do so, as any custom header may.
  /// - `public`: The item is ordinary data, as `Accept` is.
  case credential, unknown, `public`

  private static let publicHeaders: Set = [
    "cache-control", "connection", "date", "dnt", "expect", "from", "host", "keep-alive", "origin", "pragma", "prefer",
    "priority", "range", "referer", "sec-gpc", "te", "traceparent", "upgrade-insecure-requests", "user-agent",
    "x-request-id", "x-requested-with",
  ]
  private static let publicPrefixes = ["accept", "content-", "if-", "sec-fetch-", "sec-ch-"]
  /// Name fragments of headers that look like credentials but identify the request rather than its sender, such as
  /// `Idempotency-Key`.
  private static let requestKeyFragments = ["idempoten", "partition", "routing"]
  /// The query parameters that are credentials. `key` and `token` are excluded, because they often identify the
  /// requested resource.
  private static let credentialParameters: Set = [
    "access_token", "api-key", "api_key", "api_token", "apikey", "auth_token", "private_token",
  ]
  private static let maxPlainWordLength = 12

  /// Classifies a request header by its name.
  ///
  /// - Parameter variesByRow: Whether the header has a different value for each input row of the job. If so, a header
  ///   with an ambiguous name such as `X-Object-Key` may hold ordinary data, and is `unknown`.
  package init(header: String, variesByRow: Bool = false) {
    let name = header.lowercased()
    self =
      switch CredentialName(header.utf8) {
      case .unrelated:
        Self.publicHeaders.contains(name) || Self.publicPrefixes.contains(where: name.hasPrefix) ? .public : .unknown
      case .ambiguous where variesByRow: .unknown
      case .ambiguous, .certain: Self.requestKeyFragments.contains { name.contains($0) } ? .unknown : .credential
      }
  }

  /// Classifies a query parameter.
  ///
  /// - Parameter value: The percent-decoded value.
  package init(parameter name: String, value: String) {
    if Self.isCredential(parameter: name) {
      self = .credential
    } else if name.lowercased() == "key", Self.isPlainWord(value) {
      self = .public
    } else {
      self = CredentialName(name.utf8) == .unrelated ? .public : .unknown
    }
  }

  /// Returns whether the URL may contain an API key, that is, whether it has a query parameter that is not `public`.
  package static func mayContainAPIKey(_ url: ParsedURL) -> Bool {
    guard let query = url.query else { return false }
    return Query(query.utf8).items.contains { Sensitivity(parameter: $0.name, value: $0.value) != .public }
  }

  /// Returns whether a query parameter is a `credential`. This depends only on the name, and is much cheaper than a
  /// full classification.
  package static func isCredential(parameter name: some StringProtocol) -> Bool {
    credentialParameters.contains(name.lowercased())
  }

  /// Returns whether the text looks like an ordinary word rather than a generated key.
  private static func isPlainWord(_ text: String) -> Bool {
    text.dropFirst(maxPlainWordLength).isEmpty && text.allSatisfy(\.isLetter)
      && !text.dropFirst().contains(where: \.isUppercase)
  }
}
