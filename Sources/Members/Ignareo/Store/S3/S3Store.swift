internal import Clockwork
internal import Digests
internal import HTTP
internal import Loop
internal import Net

/// A store (a destination for downloads) under a prefix of an S3 bucket. Holds the endpoint, the credentials, and the
/// state that the store's uploads share.
final class S3Store: Store {
  struct Request {
    var method: String
    /// The object key, relative to the store's prefix.
    var key: String
    /// Percent-encoded and sorted.
    var query = ""
    var headers: [String: String] = [:]
    var body: [UInt8] = []

    var isWrite: Bool { method == "PUT" || method == "POST" }
  }

  /// The store's `s3://bucket/prefix` URL, for error messages.
  let location: String
  /// Computes hashes and reads credentials off the event loop.
  let thread: BackgroundThread
  let transport: S3Transport
  let credentials: AWSCredentialCache
  let keys = KeyRegistry()
  private let bucket: String
  private let prefix: [String]
  private let settings: AWSSettings
  /// Guarded by: its lock.
  private let address: Lock<(region: String, endpoint: AWSEndpoint)>
  /// The conditional write headers that the server supports, by request method. Guarded by: its lock.
  private let supportedConditions = Lock<[String: WriteConditions]>([:])

  init(_ location: String) throws(StoreSetupError) {
    let segments = Self.segments(location.dropFirst("s3://".count))
    // Each label of the bucket name allows the same characters as a region, because both become part of a host name.
    guard let bucket = segments.first, bucket.split(separator: ".").allSatisfy({ AWSSettings.isRegion(String($0)) }),
      !segments.contains("."), !segments.contains("..")
    else { throw StoreSetupError("\(location) is not of the form s3://bucket/prefix") }
    settings = try AWSSettings()
    self.location = location
    self.bucket = bucket
    prefix = Array(segments.dropFirst())
    address = Lock((settings.region, try AWSEndpoint.bucket(bucket, in: settings.region, settings)))
    thread = try .forStore("store-hash")
    transport = try S3Transport.shared.get()
    credentials = AWSCredentialCache(try settings.credentialSource(), transport, readingOn: thread)
  }

  func destination(for target: SaveTarget, _ context: TaskContext) -> any Destination {
    S3Upload(target, S3Client(store: self, runner: context.runner))
  }

  func conditions(for method: String) -> WriteConditions {
    supportedConditions.withLock { $0[method] ?? WriteConditions() }
  }

  func restrictConditions(for method: String, to conditions: WriteConditions) {
    supportedConditions.withLock { $0[method, default: conditions].restrict(to: conditions) }
  }

  /// Switches to the region that a response has named as the bucket's real region.
  ///
  /// - Returns: false if the request was already signed for that region, or if the region is not valid.
  func adopt(region: String, insteadOf signed: String) -> Bool {
    guard region != signed, AWSSettings.isRegion(region),
      let endpoint = try? AWSEndpoint.bucket(bucket, in: region, settings)
    else { return false }
    address.withLock { $0 = (region, endpoint) }
    return true
  }

  /// Builds and signs the HTTP request. Signatures expire, so call this right before each try.
  func signed(_ request: Request, with credentials: SignatureV4.Credentials) -> (
    request: HTTPClientRequest, region: String
  ) {
    let (region, endpoint) = address.withLock { $0 }
    let scheme = endpoint.scheme
    let host = endpoint.host
    let segments = prefix + Self.segments(request.key[...])
    let path = endpoint.path + segments.map { "/" + PercentEncoding.encoded($0) }.joined()
    var result = HTTPClientRequest(
      "\(scheme)://\(host)\(path)\(request.query.isEmpty ? "" : "?")\(request.query)", method: request.method,
      body: request.isWrite ? .bytes(request.body) : .none)
    // The signed Content-MD5 protects the body, which saves a second pass of SHA-256 over it.
    let payloadHash = request.headers["content-md5"] == nil ? Digest.sha256(request.body) : "UNSIGNED-PAYLOAD"
    let headers = SignatureV4(credentials: credentials, region: region).sign(
      request.method, path: path, query: request.query, headers: request.headers.merging(["host": host]) { $1 },
      payloadHash: payloadHash, at: WallClock.now)
    for (name, value) in headers { result.headers.add(name, value) }
    // Exempts the request from the SSRF rules, because the operator configured this endpoint.
    result.isClusterInternal = true
    result.followsRedirects = false
    result.caBundle = settings.caBundle
    result.timeout = StoreLimits.s3Timeout
    result.idleTimeout = StoreLimits.idleTimeout
    return (result, region)
  }

  private static func segments(_ path: Substring) -> [String] {
    path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
  }
}
