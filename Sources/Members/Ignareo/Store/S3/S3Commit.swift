internal import Fetch
internal import HTTP
internal import Net

/// The request that makes an S3 object visible: a PUT, or the completion of a multipart upload.
///
/// Each object's metadata names its owner (a hash of the download request that saved it), and a commit never replaces
/// another owner's object. The owner is checked with HEAD before every try, because some servers silently ignore
/// conditional headers (`If-Match`, `If-None-Match`). Where those headers work, they also close the race between the
/// check and the write.
struct S3Commit {
  enum Outcome {
    case stored
    /// The key belongs to another owner.
    case taken
    /// S3 kept refusing the write.
    case contended
  }

  /// Stops the retries of a write, because the object at the key has changed since it was looked up.
  private struct KeyChanged: Error {}

  /// Allows for races with other writers, plus two fallbacks to weaker conditional headers.
  private static let maxTries = StoreLimits.maxKeyRaces + 2

  let request: S3Store.Request
  let sha256: String
  /// The expected ETag of the object. An encrypted object has a different ETag.
  let etag: String?
  /// The headers that the object is stored with.
  let metadata: [String: String]
  let target: SaveTarget
  let client: S3Client

  private var isMultipart: Bool { request.method == "POST" }

  /// Writes the object, while holding this process's lock for the key.
  ///
  /// - Parameter onAlreadyStored: called if the write is skipped because the object already has this content.
  func run(onAlreadyStored: () async -> Void = {}) async throws -> Outcome {
    let keys = client.store.keys
    // Many URLs may derive the same key. If another upload in this process has reserved the key, a PUT gives up without
    // waiting for the lock. It continues only if this download owns the existing object, which is the only case in
    // which `etag` is non-nil. A multipart upload always continues, because it cannot switch to another key.
    if !keys.claim(request.key, for: target), !isMultipart, try await lookUp().etag == nil { return .taken }
    return try await keys.exclusively(request.key) { try await write(onAlreadyStored) }
  }

  /// Writes the object. If the server refuses a conditional header although the object has not changed, tries again
  /// with weaker conditions.
  private func write(_ onAlreadyStored: () async -> Void) async throws -> Outcome {
    var conditions = client.store.conditions(for: request.method)
    var keyState = try await lookUp()
    var isUploadGone = false
    for _ in 0..<Self.maxTries {
      // `hidden` means that S3 refused the HEAD, so an object may exist. Without `If-None-Match`, a write could replace
      // that object, so repeat the lookup and fail if it is refused again.
      if keyState == .hidden, !conditions.protectsNewKeys { keyState = try await lookUp(mayBeHidden: false) }
      if isSatisfied(by: keyState, ignoringMetadata: isUploadGone) {
        await onAlreadyStored()
        return .stored
      }
      if case .foreign = keyState { return .taken }
      let response = try await send(conditions.headers(replacing: keyState.etag), expecting: keyState)
      if let response, response.status / 100 == 2 {
        // Remember weakened conditions only after a success, which proves that the stronger ones caused the refusal.
        client.store.restrictConditions(for: request.method, to: conditions)
        return .stored
      }
      let earlier = keyState
      keyState = try await lookUp()
      guard let response else { continue }
      let status = response.status
      let code = S3Document(response.body).errorCode
      // An earlier try may have completed the upload, even though its response was lost.
      isUploadGone = isMultipart && status == 404
      // If the object has changed, another writer caused the refusal, so try again with the same conditions.
      guard keyState == earlier else { continue }
      // Both the HEAD and the write were rejected, so the conditional headers are probably not the cause.
      if keyState == .hidden, status == 400, code != "NotImplemented" {
        throw client.failure(status: status, code: code ?? "", request)
      }
      conditions.weaken(afterStatus: status, code: code, isReplacing: keyState.etag != nil)
    }
    return .contended
  }

  /// Whether the existing object already has the content, so that no write is needed.
  private func isSatisfied(by keyState: S3KeyState, ignoringMetadata: Bool) -> Bool {
    switch keyState {
    case .free, .hidden: false
    // The object belongs to another owner. If its content is identical, it is reused by a write that has no other key
    // to try: a multipart upload, or a write to an explicit path. A PUT with a name derived from the URL tries a
    // fallback name instead.
    case .foreign(let occupant): (isMultipart || !target.path.isDerived) && occupant.has(sha256: sha256, etag: etag)
    // The metadata must match too, because it names the owner. An object whose owner names no account may be replaced
    // by the same request from any account. The first such account must write the object to record itself as the owner,
    // or a second account could replace the object as well.
    case .own(let occupant):
      occupant.has(sha256: sha256, etag: etag)
        && (ignoringMetadata || metadata.allSatisfy { occupant.headers[$0.key] == $0.value })
    }
  }

  /// Sends the write with the given conditional headers. Returns nil if the object changed before a retry.
  private func send(_ condition: [String: String], expecting keyState: S3KeyState) async throws -> HTTPClientResponse? {
    var request = request
    request.headers.merge(condition) { $1 }
    // The statuses that `write` handles: 409 and 412 for a conflict or a failed condition, 404 for a multipart upload
    // or an object that no longer exists, and the statuses with which servers reject an unsupported header.
    var tolerated: Set = isMultipart ? [404, 409, 412] : [409, 412]
    if !condition.isEmpty { tolerated.formUnion(WriteConditions.refusalStatuses.union([404])) }
    do {
      return try await client.send(request, tolerating: tolerated, requiring: isMultipart ? "ETag" : nil) {
        guard try await lookUp() == keyState else { throw KeyChanged() }
      }
    } catch is KeyChanged { return nil }
  }

  /// Sends a HEAD request for the key. If S3 refuses the request, the result is `hidden`, or an error if `mayBeHidden`
  /// is false.
  private func lookUp(mayBeHidden: Bool = true) async throws -> S3KeyState {
    try await S3KeyState.lookUp(at: request.key, for: target, mayBeHidden: mayBeHidden, client)
  }
}
