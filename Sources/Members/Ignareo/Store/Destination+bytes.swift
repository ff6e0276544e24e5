/// A convenience for a `Destination`, which writes one download to a directory or an S3 bucket.
extension Destination {
  /// Writes a file whose entire content is in memory, and commits it under its final name. On failure, the partial file
  /// is discarded.
  func publish(whole bytes: [UInt8], contentType: String?) async throws -> SavedFile {
    begin(RemoteVersion(validator: nil, length: bytes.count, contentType: contentType))
    do {
      var remaining = bytes[...]
      while remaining.count > StoreLimits.blockBytes {
        try await write(Array(remaining.prefix(StoreLimits.blockBytes)))
        remaining = remaining.dropFirst(StoreLimits.blockBytes)
      }
      return try await publish(Array(remaining))
    } catch {
      await abandon(keepingPartial: false)
      throw error
    }
  }
}
