internal import Digests
internal import Fetch
internal import HTTP
internal import Loop
internal import Net

/// One multipart upload. A part is sent while the caller fills the next one.
///
/// Guarded by: the loop's thread.
final class MultipartUpload: @unchecked Sendable {
  private let client: S3Client
  private let target: SaveTarget
  private let key: String
  private let metadata: [String: String]
  private let query: String
  private var parts: [(etag: String, md5: [UInt8]?)] = []
  private var sending: Task<Void, any Error>?

  /// - Parameter length: of the whole file, if known.
  init(_ target: SaveTarget, length: Int?, metadata: [String: String], _ client: S3Client) async throws {
    (self.client, self.target, self.metadata) = (client, target, metadata)
    key = try await Self.chooseKey(for: target, length: length, client)
    let request = S3Store.Request(method: "POST", key: key, query: "uploads=", headers: metadata)
    let response = try await client.send(request, requiring: "UploadId")
    query = "uploadId=\(PercentEncoding.encoded(S3Document(response.body)["UploadId"] ?? ""))"
  }

  /// The first derived name that is available, or the explicit path unless another file is surely there.
  private static func chooseKey(for target: SaveTarget, length: Int?, _ client: S3Client) async throws -> String {
    for path in try await S3Key.candidates(for: target, client) {
      let isClaimed = client.store.keys.claim(path, for: target)
      switch try await S3Key.look(at: path, for: target, client) {
      case .own: return path
      case .free, .hidden: if isClaimed { return path }
      case .foreign(let occupant): if !target.path.isDerived, length == nil || occupant.length == length { return path }
      }
    }
    throw target.conflict
  }

  /// Waits for the previous part, and starts this one.
  func add(_ part: S3Part) async throws {
    try await finishSending()
    guard parts.count < StoreLimits.parts else {
      throw TaskFailure(.tooLarge, "a file of unknown length needs more than \(StoreLimits.parts) parts in S3")
    }
    sending = client.runner.loop.spawn { [self] in
      let query = "partNumber=\(parts.count + 1)&\(query)"
      let response = try await client.send(part.request(key: key, query: query))
      parts.append((response.headers["etag"] ?? "", part.md5))
      withExtendedLifetime(part) {}
    }
  }

  /// - Returns: the key of the object.
  func complete(sha256: String) async throws -> String {
    try await finishSending()
    let list = parts.enumerated().map {
      "<Part><PartNumber>\($0 + 1)</PartNumber><ETag>\(S3Document.escaped($1.etag))</ETag></Part>"
    }
    let body = Array("<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>".utf8)
    let etag = Digest.md5(parts.flatMap { $0.md5 ?? [] }).map { "\(Digest.hex($0))-\(parts.count)" }
    let commit = S3Commit(
      request: S3Store.Request(method: "POST", key: key, query: query, body: body), sha256: sha256, etag: etag,
      metadata: metadata, target: target, client: client)
    switch try await commit.run(onUnneeded: abort) {
    case .stored: return key
    case .taken where !target.path.isDerived: throw target.conflict
    case .taken, .contended: throw S3Upload.KeyWasTaken()
    }
  }

  /// S3 bills for the parts of an upload until it is completed or aborted.
  func abort() async {
    sending?.cancel()
    _ = await sending.take()?.result
    await client.sendCleanup(S3Store.Request(method: "DELETE", key: key, query: query))
  }

  private func finishSending() async throws {
    guard let sending else { return }
    try await withTaskCancellationHandler(operation: { try await sending.value }, onCancel: { sending.cancel() })
    self.sending = nil
  }
}

/// The body of one PUT.
struct S3Part: Sendable {
  let bytes: [UInt8]
  let md5: [UInt8]?
  /// Counts the bytes toward the memory budget while they exist.
  let share: FairSemaphore.Share?

  func request(key: String, query: String = "") -> S3Store.Request {
    let headers = md5.map { ["content-md5": Base64.encode($0)] } ?? [:]
    return S3Store.Request(method: "PUT", key: key, query: query, headers: headers, body: bytes)
  }
}
