package import Loop

/// Buffers the chunks of an upload body in a temporary file, so that the body can be sent again after a redirect or a
/// failover, even if its source is a pipe that can be read only once.
///
/// Guarded by: the thread of the client's loop.
package final class ReplayableBody: @unchecked Sendable {
  package typealias Source = @Sendable () async throws(ClientError) -> [UInt8]?

  /// The maximum size of the temporary file.
  private static let maxBytes = 1 << 30

  private let source: Source
  /// The chunks read so far. Nil once they exceed the size limit, or the file cannot be written.
  private var buffer: SpoolFile?
  /// The offset of the next chunk in `buffer`, while the buffered chunks are being replayed.
  private var replayOffset: Int?
  /// The source's error, saved so that a retry throws it again even if the previous upload failed for another reason.
  private var sourceFailure: ClientError?

  /// - Parameter source: returns the next chunk. At the end, it must return nil on every call.
  package init(_ source: @escaping Source) {
    self.source = source
    buffer = SpoolFile()
  }

  /// Creates a body whose content is already complete in `file`.
  package init(_ file: SpoolFile) {
    source = { nil }
    buffer = file
    replayOffset = 0
  }

  /// Returns the next chunk, or nil at the end.
  package func next() async throws(ClientError) -> [UInt8]? {
    if let sourceFailure { throw sourceFailure }
    if let chunk = try nextReplayed() { return chunk }
    let chunk: [UInt8]?
    do { chunk = try await source() } catch {
      if error.kind != .cancelled { sourceFailure = error }
      throw error
    }
    guard let chunk else { return nil }
    if (buffer?.byteCount ?? 0) + chunk.count > Self.maxBytes { buffer = nil }
    do { try buffer?.append(chunk) } catch { buffer = nil }
    return chunk
  }

  private func nextReplayed() throws(ClientError) -> [UInt8]? {
    guard let offset = replayOffset, let buffer else { return nil }
    let chunk: ArraySlice<UInt8>
    do { chunk = try buffer.chunk(at: offset) } catch { throw ClientError(.bodyFailed, error.text, underlying: error) }
    replayOffset = chunk.isEmpty ? nil : offset + chunk.count
    return chunk.isEmpty ? nil : Array(chunk)
  }

  /// Restarts from the first chunk. Returns false if that is impossible because the buffer was discarded.
  package func rewind() -> Bool {
    replayOffset = 0
    return buffer != nil
  }
}
