import COpenSSL
import HTTP
import Messages

/// Decides whether a response requires a follow-up request, and builds that request. A follow-up request either follows
/// a redirect or replies to a Digest authentication challenge (a 401 response with a nonce, RFC 7616).
///
/// Each `HTTPTransfer` (a request in progress) has one. The transfer passes the head of any response with status 300 or
/// above to `inspect`. If `isPending` is then true, it calls `next` at the end of that response.
struct FollowUps {
  struct Failure: Error {
    let code: HTTPClientError.Code
    let message: String
  }

  private indirect enum Pending {
    case redirect(Redirect.Response)
    case challenge(DigestChallenge)
  }

  private var pending: Pending?
  private(set) var redirectCount = 0
  /// The number of Digest challenges replied to since the last redirect.
  private var challengeCount = 0
  private var mark = RedirectMark()

  /// Whether the current response leads to a follow-up request. Such a response is not delivered to the caller.
  var isPending: Bool { pending != nil }
  var isRedirect: Bool { if case .redirect = pending { true } else { false } }

  /// Records whether the response with this head requires a follow-up request.
  mutating func inspect(_ head: HTTPClientResponse.Head, of request: HTTPClientRequest) {
    if request.followsRedirects, let redirect = Redirect.Response(head) {
      pending = .redirect(redirect)
    } else if head.status == 401, request.digestCredentials != nil, let challenge = DigestChallenge(head.headers) {
      // A second challenge means that the credentials were rejected, so its 401 response is final. The exception is a
      // challenge with `stale=true`, which means that only the nonce had expired. It gets a reply too, up to
      // `maxDigestChallenges` replies in total.
      let shouldReply = challengeCount == 0 || challenge.isStale && challengeCount < ClientLimits.maxDigestChallenges
      pending = shouldReply ? .challenge(challenge) : nil
    }
  }

  /// Returns the follow-up request, or nil if the current response is final.
  ///
  /// - Parameter secrets: the secrets that a redirect must not carry to another origin.
  mutating func next(after request: HTTPClientRequest, secrets: [SecretMask]) throws(Failure) -> HTTPClientRequest? {
    switch pending.take() {
    case nil: nil
    case .redirect(let redirect): try follow(redirect, request, secrets)
    case .challenge(let challenge): try reply(to: challenge, request)
    }
  }

  private mutating func follow(
    _ redirect: Redirect.Response, _ request: HTTPClientRequest, _ secrets: [SecretMask]
  ) throws(Failure) -> HTTPClientRequest {
    var location: String { redirect.redactedLocation(masking: secrets) }
    guard redirectCount < request.maxRedirects else {
      throw Failure(
        code: .tooManyRedirects,
        message: "more than \(request.maxRedirects) redirects, the last to \"\(location)\""
      )
    }
    let url: WebURL
    do throws(URLParseError) {
      url = try WebURL(redirect.location, from: request.url)
    } catch {
      throw Failure(
        code: .badURL,
        message: "the server redirects to \"\(location)\", which is not a valid URL: \(error.text)")
    }
    switch Redirect.follow(request, status: redirect.status, to: url, secrets: secrets) {
    case .methodChangeRefused(let message): throw Failure(code: .badRequest, message: message)
    case .bodyNotReplayable:
      throw Failure(
        code: .protocolError,
        message: "the server redirects with status \(redirect.status), and the uploaded body cannot be sent again")
    case .bodyContainsCredentials:
      throw Failure(
        code: .badRequest,
        message: "the server redirects with status \(redirect.status) to another origin, which must not receive the "
          + "credentials in the body; if you trust \"\(location)\", use that URL")
    case .request(var next):
      if next.cookies != nil { CookieField.removeOverriddenCookies(&next.headers, setBy: redirect.headers) }
      mark.update(&next, redirectedFrom: request.url, by: redirect.headers)
      redirectCount += 1
      challengeCount = 0
      return next
    }
  }

  private mutating func reply(
    to challenge: DigestChallenge, _ request: HTTPClientRequest
  ) throws(Failure) -> HTTPClientRequest {
    guard let credentials = request.digestCredentials else {
      preconditionFailure("a digest challenge without credentials")
    }
    if !request.body.isReplayable {
      throw Failure(
        code: .protocolError, message: "the server requires authentication, and the uploaded body cannot be sent again")
    }
    var next = request
    next.headers["Authorization"] = challenge.authorization(
      user: credentials.user, password: credentials.password, method: next.method, target: Self.target(of: next.url),
      clientNonce: String(UInt64.random(in: .min ... .max), radix: 36), digest: Self.digest)
    challengeCount += 1
    return next
  }

  /// Returns the request target (path and query) of a normalized URL.
  private static func target(of url: String) -> String {
    let target = (try? ParsedURL(request: Array(url.utf8)))?.pathAndQuery ?? []
    return (target.first == UInt8(ascii: "/") ? "" : "/") + String(decoding: target, as: UTF8.self)
  }

  private static func digest(_ hash: DigestChallenge.Hash, of bytes: [UInt8]) -> [UInt8] {
    let algorithm =
      switch hash {
      case .md5: EVP_md5()
      case .sha256: EVP_sha256()
      case .sha512Part: EVP_sha512_256()
      }
    var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    // This can fail if OpenSSL's policy forbids MD5. The request is then sent with an empty digest, which the server
    // rejects as wrong credentials.
    guard EVP_Digest(bytes, bytes.count, &digest, &count, algorithm, nil) == 1 else { return [] }
    return Array(digest[..<Int(count)])
  }
}
