internal import Digests
internal import HTTP
internal import Loop
internal import Net

/// One multipart upload. A part is sent while the caller fills the next one.
///
/// Guarded by: the loop's thread.
final class MultipartUpload: @unchecked Sendable {
  private let client: S3Client
  private let target: SaveTarget
  private let key: S3Key
  private let query: String
  private var parts: [(etag: String, md5: [UInt8]?)] = []
  private var sending: Task<Void, any Error>?

  /// - Parameter length: of the whole file, if known.
  init(_ target: SaveTarget, length: Int?, _ client: S3Client) async throws {
    (self.client, self.target) = (client, target)
    key = try await S3Key.choose(for: target, client)
    if case .foreign(let occupant) = key.state, let length, occupant.length != length { throw target.conflict }
    let request = S3Store.Request(
      method: "POST", key: key.path, query: "uploads=", headers: [S3Key.ownerHeader: target.owner.id])
    let response = try await client.send(request, requiring: "UploadId")
    query = "uploadId=\(PercentEncoding.encoded(S3Document(response.body)["UploadId"] ?? ""))"
  }

  /// Waits for the previous part, and starts this one.
  func add(_ part: S3Part) async throws {
    try await finishSending()
    guard parts.count < StoreLimits.parts else {
      throw TaskFailure(.tooLarge, "a file of unknown length needs more than \(StoreLimits.parts) parts in S3")
    }
    sending = client.runner.loop.spawn { [self] in
      let query = "partNumber=\(parts.count + 1)&\(query)"
      let response = try await client.send(part.request(key: key.path, query: query))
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
    var key = key
    for _ in 0..<StoreLimits.keyRaces {
      if key.occupant?.has(sha256: sha256, etag: etag) == true {
        await abort()
        return key.path
      }
      guard let condition = key.condition else {
        throw target.path.isDerived ? S3Upload.KeyWasTaken() : target.conflict
      }
      let request = S3Store.Request(method: "POST", key: key.path, query: query, headers: condition, body: body)
      // 404 may mean that an earlier try completed the upload and its response was lost.
      let response = try await client.send(request, tolerating: [404, 409, 412], requiring: "ETag")
      if response.status / 100 == 2 { return key.path }
      key = try await S3Key.look(at: key.path, for: target, client)
    }
    throw S3Upload.KeyWasTaken()
  }

  /// S3 bills for the parts of an upload until it is completed or aborted.
  func abort() async {
    sending?.cancel()
    _ = await sending.take()?.result
    await client.sendCleanup(S3Store.Request(method: "DELETE", key: key.path, query: query))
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
