internal import Clockwork
internal import Fetch
internal import HTTP
internal import Net

/// What a HEAD request shows of a key.
enum S3Key: Equatable {
  case free
  /// The request was refused. Without s3:ListBucket, that is how AWS reports a missing key.
  case hidden
  case own(Occupant)
  /// It must stay, so the download succeeds only if its content is identical.
  case foreign(Occupant)

  static let ownerHeader = "x-amz-meta-ignareo-owner"
  static let sha256Header = "x-amz-meta-sha256"

  /// An object that already exists.
  struct Occupant: Equatable {
    let headers: HTTPHeaders

    var etag: String { headers["etag"] ?? "" }
    var length: Int? { headers["content-length"].flatMap { Int($0) } }

    /// An ETag shows the content only if it equals the expected one: encrypted objects have others.
    func has(sha256: String, etag expected: String?) -> Bool {
      headers[S3Key.sha256Header] == sha256 || etag.filter { $0 != "\"" } == expected
    }

    /// A multipart upload has no hash. With the content's length, and written since that appeared, it is that content.
    func has(_ content: FileContent) -> Bool {
      if let sha256 = headers[S3Key.sha256Header] { return sha256 == content.sha256 }
      guard length == content.bytes, let firstSeen = content.firstSeen,
        let written = headers["last-modified"].flatMap(HTTPDate.unixSeconds)
      else { return false }
      return written >= firstSeen.milliseconds / 1_000
    }

    static func == (left: Occupant, right: Occupant) -> Bool { left.etag == right.etag }
  }

  /// Of the object that a write would replace.
  var etag: String? { if case .own(let occupant) = self { occupant.etag } else { nil } }

  /// The keys to try, in order. An object that the target saved under its former name keeps that name.
  static func candidates(for target: SaveTarget, _ client: S3Client) async throws -> [String] {
    guard let former = target.path.formerName.map(target.path.path(of:)),
      case .own = try await look(at: former, for: target, client)
    else { return target.path.candidates }
    return [former] + target.path.candidates
  }

  /// - Parameter mayBeHidden: false makes a refusal an error. A response to HEAD has no body, so a write would explain
  ///   that error better.
  static func look(at path: String, for target: SaveTarget, mayBeHidden: Bool = true, _ client: S3Client) async throws
    -> S3Key
  {
    let request = S3Store.Request(method: "HEAD", key: path)
    let response = try await client.send(request, tolerating: mayBeHidden ? [400, 403, 404] : [404])
    guard response.status / 100 == 2 else { return response.status == 404 ? .free : .hidden }
    let occupant = Occupant(headers: response.headers)
    return target.owner.owns(response.headers[ownerHeader] ?? "") ? .own(occupant) : .foreign(occupant)
  }
}
