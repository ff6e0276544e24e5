import Job

/// Buffers the chunks of an upload body in a temporary file, so that the body can be sent again after a redirect or a
/// failover, even if its source is a pipe that can be read only once.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ReplayableBody: @unchecked Sendable {
  typealias Source = @Sendable () async throws(Failure) -> [UInt8]?

  /// The maximum size of the temporary file.
  private static let maxBytes = 1 << 30

  private let source: Source
  /// The chunks read so far. Nil once they exceed the size limit, or the file cannot be written.
  private var buffer: LineFile?
  /// Non-nil while the buffered chunks are being replayed.
  private var replay: LineFile.Reader?
  /// The source's error, saved so that a retry throws it again even if the previous upload failed for another reason.
  private var sourceFailure: Failure?

  /// - Parameter source: returns the next chunk. At the end, it must return nil on every call.
  init(_ source: @escaping Source) {
    self.source = source
    buffer = LineFile()
  }

  /// Creates a body whose content is already complete in `lines`.
  init(_ lines: LineFile) {
    source = { nil }
    buffer = lines
    replay = LineFile.Reader(lines)
  }

  /// Returns the next chunk, or nil at the end.
  func next() async throws(Failure) -> [UInt8]? {
    if let sourceFailure { throw sourceFailure }
    if let replay, let piece = try Failure.wrapping(replay.nextPiece) { return piece }
    replay = nil
    let piece: [UInt8]?
    do { piece = try await source() } catch {
      if error.status != .interrupted { sourceFailure = error }
      throw error
    }
    guard let piece else { return nil }
    if (buffer?.byteCount ?? 0) + piece.count > Self.maxBytes { buffer = nil }
    do { try buffer?.append(piece: piece) } catch { buffer = nil }
    return piece
  }

  /// Restarts from the first chunk. Returns false if that is impossible because the buffer was discarded.
  func rewind() -> Bool {
    replay = buffer.map { LineFile.Reader($0) }
    return buffer != nil
  }
}
