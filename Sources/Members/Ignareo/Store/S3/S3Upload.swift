internal import Digests
internal import HTTP
internal import Loop
internal import Net

/// Uploads one download to S3: with a single PUT if the file fits in one part, and as a multipart upload otherwise.
///
/// Each part stays in memory until S3 has accepted it, so retrying an S3 request does not repeat the download.
///
/// Guarded by: the loop's thread. The store's background thread uses `digest` only while the upload waits for that
/// thread.
final class S3Upload: Destination, @unchecked Sendable {
  /// A multipart upload is tied to its key, so the upload must start over if another writer creates that object first.
  struct KeyWasTaken: Error, CustomStringConvertible {
    var description: String { "another writer created the object during the upload" }
  }

  /// The memory budget in bytes for the parts of all uploads.
  private static let memory = FairSemaphore(StoreLimits.maxPartMemoryBytes)

  private let target: SaveTarget
  private let client: S3Client
  /// The version of the remote file that the next write starts. Non-nil from `begin` until the first write.
  private var newVersion: RemoteVersion?
  /// The size in bytes that the server has announced, if any.
  private var length: Int?
  /// The headers to store with the object: its content type and encoding, and its owner (a hash of the download
  /// request).
  private var metadata: [String: String] = [:]
  /// The number of bytes received so far.
  private var size = 0
  private var digest = Digest()
  private var buffer: [UInt8] = []
  /// The memory reserved for `buffer`.
  private var reservation: FairSemaphore.Permit?
  /// The multipart upload. Nil until the file outgrows one part.
  private var multipart: MultipartUpload?

  init(_ target: SaveTarget, _ client: S3Client) {
    self.target = target
    self.client = client
  }

  /// All parts but the last have the same size, as Cloudflare R2 requires. The size grows with the file, so that the
  /// file fits in S3's maximum number of parts.
  private var partBytes: Int { max(StoreLimits.minPartBytes, (length ?? 0) / StoreLimits.maxParts + 1) }

  /// Never resumes, because a new attempt cannot continue the SHA-256 of the parts that are already in S3.
  func recover(isRetry: Bool) async throws -> (version: RemoteVersion, offset: Int)? { nil }

  func begin(_ version: RemoteVersion) { newVersion = version }

  func write(_ block: [UInt8]) async throws {
    try await restartIfNeeded()
    var remaining = block[...]
    while !remaining.isEmpty {
      if buffer.count == partBytes { try await sendPart() }
      if reservation == nil {
        // Reserve memory for a whole part at once, because downloads that each held a fraction could deadlock.
        let bytes = min(partBytes, (length ?? .max) - size)
        reservation = try await Self.memory.acquire(bytes)
        buffer.reserveCapacity(bytes)
      }
      let piece = remaining.prefix(partBytes - buffer.count)
      buffer += piece
      size += piece.count
      remaining = remaining.dropFirst(piece.count)
    }
  }

  /// Uploads the last bytes (`tail`), and makes the object visible.
  func publish(_ tail: [UInt8]) async throws -> SavedFile {
    try await restartIfNeeded()
    // A file that arrives in one piece is already in memory, so it skips the memory reservation.
    if size == 0, tail.count <= partBytes {
      buffer = tail
      size = tail.count
    } else {
      try await write(tail)
    }
    let last = await takePart()
    let sha256 = digest.finish()
    try target.verify(sha256: sha256)
    try await multipart?.add(last)
    let path = if let multipart { try await multipart.complete(sha256: sha256) } else { try await put(last, sha256) }
    // Release the object keys that this upload has reserved against other uploads in this process.
    client.store.keys.releaseClaims(of: target)
    return SavedFile(path: path, bytes: size, sha256: sha256)
  }

  func abandon(keepingPartial: Bool) async {
    buffer = []
    reservation = nil
    await multipart.take()?.abort()
    client.store.keys.releaseClaims(of: target)
  }

  /// If `begin` was called since the last write, discards everything received so far and prepares for the new version.
  private func restartIfNeeded() async throws {
    guard let version = newVersion.take() else { return }
    guard version.length ?? 0 <= StoreLimits.maxObjectBytes else {
      throw TaskFailure(.tooLarge, "a file for S3 may have at most \(StoreLimits.maxObjectBytes) bytes")
    }
    await abandon(keepingPartial: false)
    length = version.length
    size = 0
    digest = Digest()
    metadata = Self.contentHeaders(of: version).merging([S3KeyState.ownerHeader: target.owner.id]) { $1 }
  }

  /// Returns the `Content-Type` and `Content-Encoding` to store with the object, omitting values that S3 could reject.
  /// Whitespace is collapsed, because the signature is computed over collapsed values.
  private static func contentHeaders(of version: RemoteVersion) -> [String: String] {
    var headers: [String: String] = [:]
    let type = version.contentType?.split { $0 == " " || $0 == "\t" }.joined(separator: " ") ?? ""
    // Use the full media type if it is short, printable ASCII. If not, try the type without its parameters.
    headers["content-type"] = [type, String(type.prefix { $0 != ";" && $0 != " " })].first { text in
      text.contains("/") && text.utf8.count <= 255 && text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7f }
    }
    headers["content-encoding"] = ["gzip", "br", "zstd", "deflate"].first {
      $0 == version.contentEncoding?.lowercased()
    }
    return headers
  }

  /// Empties the buffer into a part, which is hashed off the event loop.
  private func takePart() async -> S3Part {
    let bytes = exchange(&buffer, with: [])
    let permit = reservation.take()
    return await client.store.thread.run(on: client.runner.loop) { [self] in
      digest.update(bytes[...])
      return S3Part(bytes: bytes, md5: Digest.md5(bytes), reservation: permit)
    }
  }

  private func sendPart() async throws {
    if multipart == nil { multipart = try await MultipartUpload(target, length: length, metadata: metadata, client) }
    try await multipart?.add(await takePart())
  }

  /// Uploads the file with a single PUT, to the first candidate key that does not belong to another download.
  ///
  /// - Returns: the key of the object.
  private func put(_ part: S3Part, _ sha256: String) async throws -> String {
    defer { withExtendedLifetime(part) {} }
    for path in try await S3KeyState.candidates(for: target, client) {
      var request = part.request(key: path)
      request.headers.merge(metadata) { $1 }
      request.headers[S3KeyState.sha256Header] = sha256
      let commit = S3Commit(
        request: request, sha256: sha256, etag: part.md5.map(Digest.hex), metadata: metadata, target: target,
        client: client)
      switch try await commit.run() {
      case .stored: return path
      case .taken: continue
      case .contended:
        throw TaskFailure(
          .internal,
          "cannot determine the owner of '\(path)' in \(client.store.location): another writer keeps changing it, or "
            + "the node's credentials lack s3:GetObject")
      }
    }
    throw target.conflict
  }
}
