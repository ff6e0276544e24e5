import HTTP
import Messages

/// The rules for building the new request after a redirect (RFC 9110, section 15.4).
///
/// The client follows redirects itself instead of leaving that to libcurl, for two reasons. Each redirected request
/// goes through the client's DNS resolution and concurrency limits like any other request. And callers never see the
/// head of an intermediate response.
enum Redirect {
  /// A redirect response: status 301, 302, 303, 307 or 308, with a `Location`.
  struct Response {
    let status: Int
    /// The value of the `Location` field. It is kept as raw bytes, because the path in it need not be UTF-8.
    let location: [UInt8]
    let headers: HTTPHeaders

    /// Returns nil if the response is not a redirect.
    init?(_ head: HTTPClientResponse.Head) {
      switch head.status {
      case 301, 302, 303, 307, 308: break
      default: return nil
      }
      guard let location = head.headers.firstValue("Location"), !location.isEmpty else { return nil }
      status = head.status
      self.location = Array(location)
      headers = head.headers
    }

    /// The start of the location, for error messages. Parts that may be secret are hidden: the query and the fragment
    /// are removed, and the userinfo and `secrets` are replaced with "…".
    func redactedLocation(masking secrets: [SecretMask]) -> String {
      var shown = location.prefix { $0 != UInt8(ascii: "?") && $0 != UInt8(ascii: "#") }
      let host = shown.firstRange(of: Array("//".utf8)).map { shown[$0.upperBound...] } ?? []
      if let at = host.prefix(while: { $0 != UInt8(ascii: "/") }).lastIndex(of: UInt8(ascii: "@")) {
        shown.replaceSubrange(host.startIndex..<at, with: Redactor.mask.utf8)
      }
      return secrets.excerpt(of: shown, limit: ClientLimits.quotedURLBytes)
    }
  }

  enum Outcome {
    case request(HTTPClientRequest)
    /// The redirect requires resending the body, as 307 and 308 do, but the body was a streamed upload that cannot be
    /// replayed.
    case bodyNotReplayable
    /// The redirect leads to another origin and requires resending the body, but the body contains credentials that
    /// this origin must not receive.
    case bodyContainsCredentials
    /// The redirect would change the method to GET, and the request's `redirectToGetVeto` callback refused that. The
    /// string is the callback's reason.
    case methodChangeRefused(String)
  }

  /// Builds the new request after `request` was redirected to `url`, or returns why the redirect cannot be followed.
  ///
  /// - Parameter secrets: the secrets that must not be sent to another origin. Each `SecretMask` recognizes known
  ///   secret values, even if they are escaped or Base64-encoded.
  static func follow(_ request: HTTPClientRequest, status: Int, to url: WebURL, secrets: [SecretMask]) -> Outcome {
    var next = request
    let becomesGet = (status == 303 && request.method != "HEAD") || (status <= 302 && request.method == "POST")
    if becomesGet {
      if let message = next.redirectToGetVeto.take()?(status, request.url, url.textWithoutCredentials) {
        return .methodChangeRefused(message)
      }
      next.method = "GET"
      next.body = .none
      for name in ["Content-Type", "Content-Encoding", "Content-Language", "Content-Location", "Expect"] {
        next.headers.remove(name)
      }
    } else if !request.body.isReplayable {
      return .bodyNotReplayable
    }
    // A Digest `Authorization` header is valid only for the previous URL.
    if next.digestCredentials != nil { next.headers.remove("Authorization") }
    if !keepsCredentials(from: request.url, to: url.textWithoutCredentials) {
      let scope = CredentialScope(secretMasks: secrets, isStrict: request.hasStrictCredentialScope)
      if let body = next.body.inlineBytes, scope.confines(body: body) { return .bodyContainsCredentials }
      scope.removeCredentials(from: &next.headers, hasProxy: next.proxy != nil)
      next.digestCredentials = nil
      next.clientCertificate = nil
      next.authorizationProvider = nil
    }
    if next.hasAutomaticReferrer, let source = next.headers[Referrer.fieldName].flatMap({ ParsedURL($0) }) {
      next.headers[Referrer.fieldName] = ParsedURL(url.textWithoutCredentials).flatMap {
        Referrer.value(from: source, to: $0)
      }
    }
    next.setURL(for: url, isRedirect: true)
    return .request(next)
  }

  /// Returns whether a redirect from the URL `source` to the URL `target` may carry the request's credentials. It may
  /// if the origin is the same, or if it goes from `http` to `https` on the same host, whatever the ports are.
  static func keepsCredentials(from source: String, to target: String) -> Bool {
    guard let source = try? ParsedURL(request: Array(source.utf8)),
      let target = try? ParsedURL(request: Array(target.utf8))
    else { return false }
    return CredentialScope.extends(from: source, to: target)
  }
}
