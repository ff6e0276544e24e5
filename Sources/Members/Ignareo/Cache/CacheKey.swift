internal import Digests
internal import Fetch
internal import HTTP
internal import Messages

/// Names the entry of a request, so that no account gets another's response. Entries are stored under these hashes,
/// which must stay as they are.
struct CacheKey: Sendable {
  /// In hexadecimal.
  let hash: String
  /// For a request that follows redirects, the entry with the response at their end. Until it has met one, it shares
  /// `hash` with a crawl, which stores the redirect itself.
  let followed: String?

  /// - Parameter isStatusOnly: the request only checks a link, and must not replace an entry that has a body.
  init(_ request: FetchRequest, isStatusOnly: Bool, masks: [SecretMask]) {
    var request = request
    // A download accepts no compression, and shares its entry with other requests.
    request.headers.remove("accept-encoding")
    // The crawler's own name has the release in it. Any other may choose a variant of the page.
    let agent = request.headers["user-agent"].flatMap { $0 == CrawlArgument.userAgent ? nil : $0 } ?? ""
    let owner =
      if let account = request.cache?.account {
        "names " + FileOwner(request, job: account, masks: masks).stableHash
      } else {
        "values " + FileOwner(request, job: nil, masks: []).stableHash + Self.otherCredentials(of: request)
      }
    hash = Digest.identifier(owner, agent, isStatusOnly ? "status" : "")
    followed = request.followsRedirects ? Digest.identifier(hash, "followed") : nil
  }

  /// The values that `FileOwner` never includes.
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
