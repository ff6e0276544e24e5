internal import Fetch
internal import HTTP
internal import Net

/// Finds the existing object that a download would replace. A download may replace only an object that it owns, which
/// means that the object's metadata shows that the same request saved it.
extension S3Store {
  /// Returns the first bytes of the object that the download would replace, or nil if there is no such object.
  func firstBytes(ofFileAt target: SaveTarget, _ context: TaskContext) async throws -> [UInt8]? {
    let client = S3Client(store: self, runner: context.runner)
    // Try the name that an earlier run may have used, then the preferred name and its fallbacks.
    let former = target.path.formerName.map(target.path.path)
    for key in [former].compactMap(\.self) + target.path.candidates {
      let request = Request(method: "GET", key: key, headers: ["range": "bytes=0-\(StoreLimits.sniffedBytes - 1)"])
      // An empty object yields 416. Errors 400 and 403 are ignored here, because the write that follows reports them.
      let response = try await client.send(request, tolerating: [400, 403, 404, 416])
      // A download takes the first free candidate, so the search ends at a free one.
      if response.status == 404, key != former { return nil }
      if response.status / 100 == 2, target.owner.owns(response.headers[S3KeyState.ownerHeader] ?? "") {
        return response.body
      }
    }
    return nil
  }

  /// Returns the object that the download would replace, if that object already has the given content.
  func file(at target: SaveTarget, with content: FileContent, _ context: TaskContext) async throws -> SavedFile? {
    let client = S3Client(store: self, runner: context.runner)
    for key in try await S3KeyState.candidates(for: target, client) {
      guard case .own(let occupant) = try await S3KeyState.lookUp(at: key, for: target, client) else { continue }
      return occupant.has(content) ? SavedFile(path: key, bytes: content.bytes, sha256: content.sha256) : nil
    }
    return nil
  }
}
