internal import Clockwork
internal import Digests
internal import HTTP
internal import Loop
internal import Net

/// A store under a prefix of an S3 bucket: its address, its credentials, and what its uploads share.
final class S3Store: Store {
  struct Request {
    var method: String
    /// Relative to the prefix.
    var key: String
    /// Percent-encoded and sorted.
    var query = ""
    var headers: [String: String] = [:]
    var body: [UInt8] = []
  }

  /// For messages.
  let location: String
  /// Hashes, and reads credentials.
  let thread: SideThread
  let transport: S3Transport
  private let bucket: String
  private let prefix: [String]
  private let endpoint: (scheme: String, host: String, path: String)?
  private let settings: Lock<AWSSettings>
  /// The derived names that uploads of this process have chosen but not written yet, with their owners.
  private let claims = Lock<[String: String]>([:])

  init(_ location: String) throws(StoreSetupError) {
    let segments = Self.segments(location.dropFirst("s3://".count))
    guard let bucket = segments.first, bucket.split(separator: ".").allSatisfy({ AWSSettings.isRegion(String($0)) }),
      !segments.contains("."), !segments.contains("..")
    else { throw StoreSetupError("\(location) is not of the form s3://bucket/prefix") }
    let settings = try AWSSettings()
    (self.location, self.bucket, prefix) = (location, bucket, Array(segments.dropFirst()))
    endpoint = try settings.endpoint.map(Self.endpoint)
    self.settings = Lock(settings)
    (thread, transport) = (try .forStore("store-hash"), try S3Transport.shared.get())
  }

  func destination(for target: SaveTarget, _ context: TaskContext) -> any Destination {
    S3Upload(target, S3Client(store: self, runner: context.runner))
  }

  /// - Returns: false if an upload of another URL is going to write this key.
  func claim(_ key: String, for owner: String) -> Bool {
    claims.withLock { claims in
      if claims[key] == nil { claims[key] = owner }
      return claims[key] == owner
    }
  }

  func releaseClaims(of target: SaveTarget) {
    claims.withLock { for key in target.path.candidates where $0[key] == target.owner.id { $0[key] = nil } }
  }

  /// Follows a response that names the bucket's real region.
  ///
  /// - Returns: false if the request was signed for that region already.
  func adopt(region: String, insteadOf signed: String) -> Bool {
    guard region != signed, AWSSettings.isRegion(region) else { return false }
    settings.withLock { $0.region = region }
    return true
  }

  /// Picks up a credentials file that was renewed or fixed. Blocks.
  func reloadCredentials() {
    guard let fresh = try? AWSSettings() else { return }
    settings.withLock { $0.credentials = fresh.credentials }
  }

  /// Signatures expire, so call it right before each try.
  func signed(_ request: Request) -> (request: HTTPClientRequest, region: String) {
    let settings = settings.withLock { $0 }
    let aws = "s3.\(settings.region).amazonaws.com\(settings.region.hasPrefix("cn-") ? ".cn" : "")"
    // AWS's wildcard certificate does not cover a bucket name with dots.
    let isPathStyle = endpoint != nil || bucket.contains(".")
    let (scheme, host, base) = endpoint ?? ("https", isPathStyle ? aws : "\(bucket).\(aws)", "")
    let segments = (isPathStyle ? [bucket] : []) + prefix + Self.segments(request.key[...])
    let path = base + segments.map { "/" + PercentEncoding.encoded($0) }.joined()
    var result = HTTPClientRequest(
      "\(scheme)://\(host)\(path)\(request.query.isEmpty ? "" : "?")\(request.query)", method: request.method,
      body: request.method == "PUT" || request.method == "POST" ? .bytes(request.body) : .none)
    // The signed Content-MD5 protects the body, which saves a second pass of SHA-256 over it.
    let payloadHash = request.headers["content-md5"] == nil ? Digest.sha256(request.body) : "UNSIGNED-PAYLOAD"
    let headers = SignatureV4(credentials: settings.credentials, region: settings.region).sign(
      request.method, path: path, query: request.query, headers: request.headers.merging(["host": host]) { $1 },
      payloadHash: payloadHash, at: WallClock.now)
    for (name, value) in headers { result.headers.add(name, value) }
    (result.isOfCluster, result.followsRedirects, result.authorities) = (true, false, settings.authorities)
    (result.timeout, result.idleTimeout) = (StoreLimits.s3Timeout, StoreLimits.idleTimeout)
    return (result, settings.region)
  }

  private static func segments(_ path: Substring) -> [String] {
    path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
  }

  private static func endpoint(_ text: String) throws(StoreSetupError) -> (scheme: String, host: String, path: String) {
    guard let url = try? WebURL(text), !url.text.contains(where: "@?#".contains) else {
      throw StoreSetupError("AWS_ENDPOINT_URL must be a URL such as https://host:port")
    }
    let parts = segments(url.text[...])
    return (String(parts[0].dropLast()), parts[1], parts.dropFirst(2).map { "/" + $0 }.joined())
  }
}
