internal import Clockwork
internal import Fetch
internal import HTTP
internal import Net

/// The state of an S3 object key as a HEAD request shows it, from the viewpoint of one download (the target).
///
/// Each object's metadata names its owner: a hash of the download request that saved the object.
enum S3KeyState: Equatable {
  /// No object has this key.
  case free
  /// The HEAD request was refused. AWS reports a missing key this way if the credentials lack s3:ListBucket.
  case hidden
  /// The download owns the object and may replace it.
  case own(Occupant)
  /// The download does not own the object and must not replace it. The key is usable only if the content is identical.
  case foreign(Occupant)

  static let ownerHeader = "x-amz-meta-ignareo-owner"
  static let sha256Header = "x-amz-meta-sha256"

  /// An object that already exists.
  struct Occupant: Equatable {
    let headers: HTTPHeaders

    var etag: String { headers["etag"] ?? "" }
    var length: Int? { headers["content-length"].flatMap { Int($0) } }

    /// Whether the object has the given content, judged by its SHA-256 metadata or its ETag. A different ETag does not
    /// prove different content, because the ETag of an encrypted object is not its MD5.
    func has(sha256: String, etag expected: String?) -> Bool {
      headers[S3KeyState.sha256Header] == sha256 || etag.filter { $0 != "\"" } == expected
    }

    /// Whether the object has the content of a cached response. An object from a multipart upload has no SHA-256
    /// metadata. Such an object matches if it has the same length and was written after the content was first
    /// downloaded.
    func has(_ content: FileContent) -> Bool {
      if let sha256 = headers[S3KeyState.sha256Header] { return sha256 == content.sha256 }
      guard length == content.bytes, let firstSeen = content.firstSeen,
        let written = headers["last-modified"].flatMap(HTTPDate.unixSeconds)
      else { return false }
      return written >= firstSeen.milliseconds / 1_000
    }

    static func == (left: Occupant, right: Occupant) -> Bool { left.etag == right.etag }
  }

  /// The ETag of the object that a write would replace.
  var etag: String? { if case .own(let occupant) = self { occupant.etag } else { nil } }

  /// The keys to try, in order. If an earlier run saved the target under a different name, that name comes first.
  static func candidates(for target: SaveTarget, _ client: S3Client) async throws -> [String] {
    guard let former = target.path.formerName.map(target.path.path(of:)),
      case .own = try await lookUp(at: former, for: target, client)
    else { return target.path.candidates }
    return [former] + target.path.candidates
  }

  /// Sends a HEAD request for `path`.
  ///
  /// - Parameter mayBeHidden: if false, a refused request throws instead of returning `.hidden`. Prefer true when a
  ///   write follows, because a HEAD response has no body and the write's error is more informative.
  static func lookUp(at path: String, for target: SaveTarget, mayBeHidden: Bool = true, _ client: S3Client) async throws
    -> S3KeyState
  {
    let request = S3Store.Request(method: "HEAD", key: path)
    let response = try await client.send(request, tolerating: mayBeHidden ? [400, 403, 404] : [404])
    guard response.status / 100 == 2 else { return response.status == 404 ? .free : .hidden }
    let occupant = Occupant(headers: response.headers)
    return target.owner.owns(response.headers[ownerHeader] ?? "") ? .own(occupant) : .foreign(occupant)
  }
}
