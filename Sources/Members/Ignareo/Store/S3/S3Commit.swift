internal import Fetch
internal import HTTP
internal import Net

/// The request that makes an object visible: a PUT, or the completion of a multipart upload.
///
/// It never replaces another owner's object. The owner is checked before every try, because some servers silently
/// ignore conditions. Where they work, they also cover the time between the check and the write.
struct S3Commit {
  enum Outcome {
    case stored
    /// The key belongs to another owner.
    case taken
    /// S3 kept refusing the write.
    case contended
  }

  private struct KeyChanged: Error {}

  /// Races, and the two steps by which conditions can get weaker.
  private static let tries = StoreLimits.keyRaces + 2

  let request: S3Store.Request
  let sha256: String
  /// What the ETag is unless the object is encrypted.
  let etag: String?
  /// The headers that the object is stored with.
  let metadata: [String: String]
  let target: SaveTarget
  let client: S3Client

  private var isMultipart: Bool { request.method == "POST" }

  /// - Parameter onUnneeded: called if the key has this content already.
  func run(onUnneeded: () async -> Void = {}) async throws -> Outcome {
    let keys = client.store.keys
    // Many URLs may derive one name. Only its claimant and its owner take turns at it.
    if !keys.claim(request.key, for: target), !isMultipart, try await look().etag == nil { return .taken }
    return try await keys.exclusively(request.key) { try await write(onUnneeded) }
  }

  private func write(_ onUnneeded: () async -> Void) async throws -> Outcome {
    var conditions = client.store.conditions(for: request.method)
    var key = try await look()
    var isUploadGone = false
    for _ in 0..<Self.tries {
      if key == .hidden, !conditions.protectsNewKeys { key = try await look(mayBeHidden: false) }
      if isSatisfied(by: key, ignoringMetadata: isUploadGone) {
        await onUnneeded()
        return .stored
      }
      if case .foreign = key { return .taken }
      let response = try await send(conditions.headers(replacing: key.etag), expecting: key)
      if let response, response.status / 100 == 2 {
        // Only a success proves that the condition was the obstacle.
        client.store.restrictConditions(for: request.method, to: conditions)
        return .stored
      }
      let earlier = key
      key = try await look()
      guard let response else { continue }
      let (status, code) = (response.status, S3Document(response.body).errorCode)
      // An earlier try may have completed the upload, and lost its response.
      isUploadGone = isMultipart && status == 404
      guard key == earlier else { continue }
      if key == .hidden, status == 400, code != "NotImplemented" {
        throw client.failure(status: status, code: code ?? "", request)
      }
      conditions.weaken(afterStatus: status, code: code, isReplacing: key.etag != nil)
    }
    return .contended
  }

  private func isSatisfied(by key: S3Key, ignoringMetadata: Bool) -> Bool {
    switch key {
    case .free, .hidden: false
    case .foreign(let occupant): (isMultipart || !target.path.isDerived) && occupant.has(sha256: sha256, etag: etag)
    // The owner is metadata too. An adopted object is written again, or the next account would adopt it as well.
    case .own(let occupant):
      occupant.has(sha256: sha256, etag: etag)
        && (ignoringMetadata || metadata.allSatisfy { occupant.headers[$0.key] == $0.value })
    }
  }

  /// Nil if the key changed before a retry.
  private func send(_ condition: [String: String], expecting key: S3Key) async throws -> HTTPClientResponse? {
    var request = request
    request.headers.merge(condition) { $1 }
    var tolerated: Set = isMultipart ? [404, 409, 412] : [409, 412]
    if !condition.isEmpty { tolerated.formUnion(WriteConditions.refusalStatuses.union([404])) }
    do {
      return try await client.send(request, tolerating: tolerated, requiring: isMultipart ? "ETag" : nil) {
        guard try await look() == key else { throw KeyChanged() }
      }
    } catch is KeyChanged { return nil }
  }

  private func look(mayBeHidden: Bool = true) async throws -> S3Key {
    try await S3Key.look(at: request.key, for: target, mayBeHidden: mayBeHidden, client)
  }
}
