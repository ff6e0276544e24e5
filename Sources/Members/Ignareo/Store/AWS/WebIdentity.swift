internal import Clockwork
internal import Fetch
internal import HTTP
internal import Loop
internal import Net

/// Exchanges an OpenID Connect token, such as that of a Kubernetes service account, for temporary AWS credentials. It
/// uses the STS action `AssumeRoleWithWebIdentity`.
struct WebIdentity: Sendable {
  private static let timeout = Duration.seconds(10)
  private static let transientCodes: Set = ["IDPCommunicationError", "Throttling"]

  let tokenFile: String
  let role: String
  let session: String
  /// The URL of the STS endpoint.
  let url: String
  /// The custom CA bundle as PEM text, if one is configured.
  let caBundle: String?

  /// Requests credentials from STS. Must be called on the transport's event loop. The token file is read on every call,
  /// because its issuer rotates the token.
  func credentials(_ transport: S3Transport, readingOn thread: BackgroundThread) async throws(StoreSetupError)
    -> SignatureV4.Credentials
  {
    let token = await thread.run(on: transport.loop) { File.text(at: tokenFile).filter { !$0.isWhitespace } }
    guard !token.isEmpty else {
      throw StoreSetupError("cannot read a web identity token from \(tokenFile); check AWS_WEB_IDENTITY_TOKEN_FILE")
    }
    var cause = ""
    for tries in 0..<StoreLimits.maxS3Tries {
      if tries > 0 { try? await transport.loop.sleep(for: StoreLimits.s3Backoff.basePause(afterFailures: tries)) }
      switch await transport.fetch(request(token)) {
      case .failure(let error): cause = "did not respond: \(error.message)"
      case .success(let response):
        let document = S3Document(response.body)
        let status = response.status
        if status == 200, let credentials = SignatureV4.Credentials(fields: { document[$0] }) { return credentials }
        let code = document.errorCode ?? "without credentials"
        cause = "responded \(status) \(code)"
        if status >= 500 || status == 429 || Self.transientCodes.contains(code) { continue }
        throw StoreSetupError("STS at \(url) \(cause); check that the role \(role) trusts the token in \(tokenFile)")
      }
    }
    throw StoreSetupError("STS at \(url) \(cause); check AWS_REGION and AWS_ENDPOINT_URL_STS")
  }

  private func request(_ token: String) -> HTTPClientRequest {
    let form = [
      (name: "Action", value: "AssumeRoleWithWebIdentity"), ("Version", "2011-06-15"), ("RoleArn", role),
      ("RoleSessionName", session), ("WebIdentityToken", token),
    ]
    var request = HTTPClientRequest(
      url, method: "POST", headers: ["Content-Type": "application/x-www-form-urlencoded"],
      body: .bytes(FormBody.bytes(form)))
    // Exempts the request from the SSRF rules, because the operator configured this URL.
    request.isClusterInternal = true
    request.followsRedirects = false
    request.caBundle = caBundle
    request.timeout = Self.timeout
    request.maxBodyBytes = 64 << 10
    request.isIdempotent = true
    return request
  }
}
