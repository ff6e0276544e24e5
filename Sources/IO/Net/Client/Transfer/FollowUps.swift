import COpenSSL
import HTTP
import Messages

/// Decides whether a response requires a follow-up request, to follow a redirect or to meet a Digest authentication
/// challenge, and builds that request.
struct FollowUps {
  struct Failure: Error {
    let code: HTTPClientError.Code
    let cause: String
  }

  private indirect enum Pending {
    case redirect(Redirect.Response)
    case challenge(DigestChallenge)
  }

  private var pending: Pending?
  private(set) var redirects = 0
  /// The number of Digest challenges replied to since the last redirect.
  private var challenges = 0

  /// Whether the current response leads to a follow-up request. Such a response is not delivered to the caller.
  var isPending: Bool { pending != nil }
  var isRedirect: Bool { if case .redirect = pending { true } else { false } }

  /// Records whether the response with this head requires a follow-up request.
  mutating func inspect(_ head: HTTPClientResponse.Head, of request: HTTPClientRequest) {
    if request.followsRedirects, let redirect = Redirect.Response(head) {
      pending = .redirect(redirect)
    } else if head.status == 401, request.digest != nil, let challenge = DigestChallenge(head.headers) {
      // A second challenge means that the credentials were rejected, so its 401 response is final. The exception is a
      // challenge with `stale=true`: only the nonce had expired, so the request is retried a limited number of times.
      let isFirst = challenges == 0 || challenge.isStale && challenges < ClientLimits.maxDigestChallenges
      pending = isFirst ? .challenge(challenge) : nil
    }
  }

  /// Returns the follow-up request, or nil if the current response is final.
  ///
  /// - Parameter masks: the secrets that a redirect must not carry to another origin.
  mutating func next(after request: HTTPClientRequest, masks: [SecretMask]) throws(Failure) -> HTTPClientRequest? {
    switch pending.take() {
    case nil: nil
    case .redirect(let redirect): try follow(redirect, request, masks)
    case .challenge(let challenge): try reply(to: challenge, request)
    }
  }

  private mutating func follow(
    _ redirect: Redirect.Response, _ request: HTTPClientRequest, _ masks: [SecretMask]
  ) throws(Failure) -> HTTPClientRequest {
    guard redirects < request.maxRedirects else {
      throw Failure(
        code: .tooManyRedirects,
        cause: "more than \(request.maxRedirects) redirects, the last to \"\(redirect.redactedLocation)\""
      )
    }
    let url: WebURL
    do throws(URLParseError) {
      url = try WebURL(redirect.location, from: request.url)
    } catch {
      throw Failure(
        code: .badURL,
        cause: "the server redirects to \"\(redirect.redactedLocation)\", which is not a valid URL: \(error.text)")
    }
    switch Redirect.follow(request, status: redirect.status, to: url, masks: masks) {
    case .methodChangeRefused(let cause): throw Failure(code: .badRequest, cause: cause)
    case .bodyNotReplayable:
      throw Failure(
        code: .protocolError,
        cause: "the server redirects with status \(redirect.status), and the uploaded body cannot be sent again")
    case .bodyContainsCredentials:
      throw Failure(
        code: .badRequest,
        cause: "the server redirects with status \(redirect.status) to another origin, which must not receive the "
          + "credentials in the body; if you trust \"\(redirect.redactedLocation)\", use that URL")
    case .request(var next):
      if next.cookies != nil { CookieField.removeOverriddenCookies(&next.headers, setBy: redirect.headers) }
      redirects += 1
      challenges = 0
      return next
    }
  }

  private mutating func reply(
    to challenge: DigestChallenge, _ request: HTTPClientRequest
  ) throws(Failure) -> HTTPClientRequest {
    guard let credentials = request.digest else { preconditionFailure("a digest challenge without credentials") }
    if !request.body.isReplayable {
      throw Failure(
        code: .protocolError, cause: "the server requires authentication, and the uploaded body cannot be sent again")
    }
    var next = request
    next.headers["Authorization"] = challenge.authorization(
      user: credentials.user, password: credentials.password, method: next.method, target: Self.target(of: next.url),
      clientNonce: String(UInt64.random(in: .min ... .max), radix: 36), digest: Self.digest)
    challenges += 1
    return next
  }

  /// Returns the request target (path and query) of a normalized URL.
  private static func target(of url: String) -> String {
    let target = (try? ParsedURL(request: Array(url.utf8)))?.pathAndQuery ?? []
    return (target.first == UInt8(ascii: "/") ? "" : "/") + String(decoding: target, as: UTF8.self)
  }

  private static func digest(_ hash: DigestChallenge.Hash, of bytes: [UInt8]) -> [UInt8] {
    let kind =
      switch hash {
      case .md5: EVP_md5()
      case .sha256: EVP_sha256()
      case .sha512Part: EVP_sha512_256()
      }
    var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    // If OpenSSL's policy forbids MD5, the digest is empty and the server rejects the credentials.
    guard EVP_Digest(bytes, bytes.count, &digest, &count, kind, nil) == 1 else { return [] }
    return Array(digest[..<Int(count)])
  }
}
