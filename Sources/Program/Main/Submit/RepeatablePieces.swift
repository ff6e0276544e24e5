import Job

/// The pieces of an upload, kept so that it can be sent again after a redirect or a failover, although a pipe gives
/// everything once.
///
/// Guarded by: the loop's thread, on which the command runs.
final class RepeatablePieces: @unchecked Sendable {
  typealias Source = @Sendable () async throws(Failure) -> [UInt8]?

  /// Bounds the temporary file.
  private static let mostBytes = 1 << 30

  private let source: Source
  /// Nil once there is too much, or it cannot be written.
  private var kept: LineFile?
  /// Set while what is kept is being sent.
  private var replay: LineFile.Reader?
  /// An attempt that fails for another reason must not lose it.
  private var sourceFailure: Failure?

  /// - Parameter source: gives nil at the end, however often it is asked.
  init(_ source: @escaping Source) { (self.source, kept) = (source, LineFile()) }

  /// All of them are there already.
  init(_ lines: LineFile) { (source, kept, replay) = ({ nil }, lines, LineFile.Reader(lines)) }

  /// The next piece; nil at the end.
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
    if (kept?.byteCount ?? 0) + piece.count > Self.mostBytes { kept = nil }
    do { try kept?.append(piece: piece) } catch { kept = nil }
    return piece
  }

  /// Whether it begins anew; it does not when too much has gone by.
  func rewind() -> Bool {
    replay = kept.map { LineFile.Reader($0) }
    return kept != nil
  }
}
