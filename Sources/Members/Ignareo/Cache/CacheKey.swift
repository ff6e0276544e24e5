internal import Digests
internal import Fetch
internal import HTTP
internal import Messages

/// The key of a request's entry in the response cache. It covers the request's credentials, so that one account never
/// gets another account's response. Entries are stored on disk under these hashes, so their computation must not
/// change.
struct CacheKey: Sendable {
  /// The hash of the request, in hexadecimal.
  let hash: String
  /// The hash of a second entry, which holds the final response if the request was redirected. It is nil if the request
  /// does not follow redirects. The entry at `hash` cannot hold that response, because a crawl stores the redirect
  /// itself there.
  let redirectedHash: String?

  /// - Parameter isStatusOnly: whether the request only checks a link. Such a request must not replace an entry that
  ///   has a body.
  init(_ request: FetchRequest, isStatusOnly: Bool, masks: [SecretMask]) {
    var request = request
    // Ignores `Accept-Encoding`, so that a file download, which accepts no compression, shares its entry with other
    // requests.
    request.headers.remove("accept-encoding")
    // Ignores the crawler's default user agent, because it contains the release version. Any other user agent may
    // select a variant of the page.
    let agent = request.headers["user-agent"].flatMap { $0 == CrawlArgument.userAgent ? nil : $0 } ?? ""
    // `FileOwner` hashes the request together with the identity of its credentials. If the job has an ID, credentials
    // count by name, so that rotating them keeps the entry. Otherwise they count by value.
    let requestIdentity =
      if let account = request.cache?.account {
        "names " + FileOwner(request, job: account, masks: masks).stableHash
      } else {
        "values " + FileOwner(request, job: nil, masks: []).stableHash + Self.otherCredentials(of: request)
      }
    hash = Digest.identifier(requestIdentity, agent, isStatusOnly ? "status" : "")
    redirectedHash = request.followsRedirects ? Digest.identifier(hash, "followed") : nil
  }

  /// Returns the credentials that the hash of `FileOwner` never covers.
  private static func otherCredentials(of request: FetchRequest) -> String {
    let secrets: [String] =
      switch request.authorization {
      case .digest(_, let password): [password]
      case .oauth2(let client): [client.url, client.secret, client.scope ?? ""] + client.parameters.map(\.value)
      case .header, nil: []
      }
    return (secrets + [request.login?.text ?? ""]).joined(separator: "\0")
  }
}
