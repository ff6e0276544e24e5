extension Destination {
  /// Writes and publishes a file that is in memory.
  func publish(whole bytes: [UInt8], contentType: String?) async throws -> SavedFile {
    begin(RemoteVersion(validator: nil, length: bytes.count, contentType: contentType))
    do {
      var rest = bytes[...]
      while rest.count > StoreLimits.blockBytes {
        try await write(Array(rest.prefix(StoreLimits.blockBytes)))
        rest = rest.dropFirst(StoreLimits.blockBytes)
      }
      return try await publish(Array(rest))
    } catch {
      await abandon(keepingPartial: false)
      throw error
    }
  }
}
