internal import Clockwork
internal import Digests
internal import Fetch
internal import HTTP
internal import Loop
internal import Net

/// An S3 multipart upload of one downloaded file. Each part is sent while the caller fills the next part.
///
/// Guarded by: the loop's thread.
final class MultipartUpload: @unchecked Sendable {
  private let client: S3Client
  private let target: SaveTarget
  private let key: String
  private let metadata: [String: String]
  /// The `uploadId=…` query parameter that identifies this upload.
  private let query: String
  /// The parts that S3 has accepted, in order.
  private var parts: [(etag: String, md5: [UInt8]?)] = []
  /// The upload of the current part.
  private var sending: Task<Void, any Error>?
  /// When aborting must be over. Nil until the upload is cancelled or aborted.
  private var abortDeadline: Instant?

  /// Chooses the object key and initiates the upload.
  ///
  /// - Parameter length: the size of the whole file in bytes, if known.
  init(_ target: SaveTarget, length: Int?, metadata: [String: String], _ client: S3Client) async throws {
    self.client = client
    self.target = target
    self.metadata = metadata
    key = try await Self.chooseKey(for: target, length: length, client)
    let request = S3Store.Request(method: "POST", key: key, query: "uploads=", headers: metadata)
    let response = try await client.send(request, requiring: "UploadId")
    query = "uploadId=\(PercentEncoding.encoded(S3Document(response.body)["UploadId"] ?? ""))"
  }

  /// Chooses the object key. If the name is derived from the URL, there are several candidate keys. The result is the
  /// first candidate that is free or holds the object that this download saved earlier.
  ///
  /// An explicit path is the only candidate. If it holds another download's object, the upload proceeds unless the
  /// lengths are known to differ, because the content may turn out to be identical.
  private static func chooseKey(for target: SaveTarget, length: Int?, _ client: S3Client) async throws -> String {
    for path in try await S3KeyState.candidates(for: target, client) {
      // The claim reserves the key within this process, so that its other uploads do not choose the same key.
      let isClaimed = client.store.keys.claim(path, for: target)
      switch try await S3KeyState.lookUp(at: path, for: target, client) {
      case .own: return path
      // `hidden` means that S3 refused the lookup, which is how AWS may report a missing key.
      case .free, .hidden: if isClaimed { return path }
      case .foreign(let occupant): if !target.path.isDerived, length == nil || occupant.length == length { return path }
      }
    }
    throw target.conflict
  }

  /// Waits until the previous part has been uploaded, then starts uploading `part`.
  func add(_ part: S3Part) async throws {
    try await finishSending()
    guard parts.count < StoreLimits.maxParts else {
      throw TaskFailure(.tooLarge, "a file of unknown length needs more than \(StoreLimits.maxParts) parts in S3")
    }
    sending = client.runner.loop.spawn { [self] in
      let query = "partNumber=\(parts.count + 1)&\(query)"
      let response = try await client.send(part.request(key: key, query: query))
      parts.append((response.headers["etag"] ?? "", part.md5))
      // Keep the part's memory reserved until S3 has accepted the part.
      withExtendedLifetime(part) {}
    }
  }

  /// Completes the upload, which makes the object visible.
  ///
  /// - Returns: the key of the object.
  func complete(sha256: String) async throws -> String {
    try await finishSending()
    let list = parts.enumerated().map {
      "<Part><PartNumber>\($0 + 1)</PartNumber><ETag>\(S3Document.escaped($1.etag))</ETag></Part>"
    }
    let body = Array("<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>".utf8)
    // The ETag of a multipart object is the MD5 of its parts' MD5s, followed by the number of parts.
    let etag = Digest.md5(parts.flatMap { $0.md5 ?? [] }).map { "\(Digest.hex($0))-\(parts.count)" }
    let commit = S3Commit(
      request: S3Store.Request(method: "POST", key: key, query: query, body: body), sha256: sha256, etag: etag,
      metadata: metadata, target: target, client: client)
    switch try await commit.run(onAlreadyStored: abort) {
    case .stored: return key
    // `taken` means that the key holds another download's object, and `contended` that S3 kept refusing the write. For
    // an explicit path, `taken` is a final conflict. In the other cases, the upload must start over.
    case .taken where !target.path.isDerived: throw target.conflict
    case .taken, .contended: throw S3Upload.KeyWasTaken()
    }
  }

  /// Aborts the upload. S3 bills for uploaded parts until the upload is completed or aborted.
  func abort() async {
    let deadline = startAborting()
    _ = await sending.take()?.result
    await client.sendCleanup(S3Store.Request(method: "DELETE", key: key, query: query), until: deadline)
  }

  /// Gives the current part half of the time for aborting, and then cancels it. S3 may keep a part that is still in
  /// progress when the abort arrives, even if its connection is closed.
  ///
  /// - Returns: the deadline for aborting.
  @discardableResult
  private func startAborting() -> Instant {
    if let abortDeadline { return abortDeadline }
    let loop = client.runner.loop
    if let sending { _ = loop.schedule(after: StoreLimits.abortTimeout / 2) { sending.cancel() } }
    let deadline = loop.now + StoreLimits.abortTimeout
    abortDeadline = deadline
    return deadline
  }

  private func finishSending() async throws {
    guard let sending else { return }
    try await withTaskCancellationHandler {
      try await sending.value
    } onCancel: {
      client.runner.loop.execute { self.startAborting() }
    }
    self.sending = nil
    try Task.checkCancellation()
  }
}

/// The body of one PUT.
struct S3Part: Sendable {
  let bytes: [UInt8]
  let md5: [UInt8]?
  /// A reservation that counts `bytes` toward the memory budget until this part is released.
  let reservation: FairSemaphore.Permit?

  func request(key: String, query: String = "") -> S3Store.Request {
    let headers = md5.map { ["content-md5": Base64.encode($0)] } ?? [:]
    return S3Store.Request(method: "PUT", key: key, query: query, headers: headers, body: bytes)
  }
}
