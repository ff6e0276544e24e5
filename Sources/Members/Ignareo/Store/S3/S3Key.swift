internal import HTTP
internal import Net

/// The key that an upload may write, and the condition that keeps it from replacing another URL's object.
struct S3Key {
  static let ownerHeader = "x-amz-meta-ignareo-owner"
  static let sha256Header = "x-amz-meta-sha256"

  /// An object that already exists.
  struct Occupant {
    let headers: HTTPHeaders

    var etag: String { headers["etag"] ?? "" }
    var length: Int? { headers["content-length"].flatMap { Int($0) } }

    /// An ETag shows the content only if it equals the expected one: encrypted objects have others.
    func has(sha256: String, etag expected: String?) -> Bool {
      headers[S3Key.sha256Header] == sha256 || etag.filter { $0 != "\"" } == expected
    }
  }

  enum State {
    case free
    case own(Occupant)
    /// It must stay, so the download succeeds only if its content is identical.
    case foreign(Occupant)
  }

  let path: String
  let state: State

  /// Nil if the key must not be written.
  var condition: [String: String]? {
    switch state {
    case .free: ["if-none-match": "*"]
    case .own(let occupant): ["if-match": occupant.etag]
    case .foreign: nil
    }
  }

  var occupant: Occupant? {
    switch state {
    case .free: nil
    case .own(let occupant), .foreign(let occupant): occupant
    }
  }

  /// The first derived name that is available, or the explicit path in whatever state it is.
  static func choose(for target: SaveTarget, _ client: S3Client) async throws -> S3Key {
    guard target.path.isDerived else { return try await look(at: target.path.candidates[0], for: target, client) }
    for path in target.path.candidates {
      let key = try await look(at: path, for: target, client)
      switch key.state {
      case .own: return key
      case .free where client.store.claim(path, for: target.owner.id): return key
      case .free, .foreign: continue
      }
    }
    throw target.conflict
  }

  /// Looking first also protects objects on servers that ignore conditional writes.
  static func look(at path: String, for target: SaveTarget, _ client: S3Client) async throws -> S3Key {
    // Without s3:ListBucket, a missing key is a 403. A response to HEAD has no body, so the write explains any error.
    let response = try await client.send(S3Store.Request(method: "HEAD", key: path), tolerating: [400, 403, 404])
    guard response.status / 100 == 2 else { return S3Key(path: path, state: .free) }
    let occupant = Occupant(headers: response.headers)
    let isOwn = target.owner.aliases.contains(response.headers[ownerHeader] ?? "")
    return S3Key(path: path, state: isOwn ? .own(occupant) : .foreign(occupant))
  }
}
