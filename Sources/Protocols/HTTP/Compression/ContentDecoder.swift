/// A streaming decompressor for `gzip` and `deflate` response bodies. It tolerates mislabeled codings (see `BodyMark`).
///
/// A decoder allocates 80 KiB, of which a small body touches only a little. It is reused for successive responses
/// through `ContentDecoderPool`.
///
/// Guarded by: the event loop thread of the client that owns it.
package final class ContentDecoder {
  /// The maximum number of chunks decompressed per call, including those passed between layers. The limit keeps one
  /// call from stalling the event loop.
  private static let piecesPerCall = 16

  /// One layer per content coding, outermost first. The first layer is always reused for the next body.
  private var layers = [ContentLayer()]
  /// The number of layers that have finished successfully at the end of the body.
  private var ended = 0
  /// The input that was received but not consumed because decoding paused. Decoding resumes at `restPlace`.
  private var rest: [UInt8] = []
  private var restPlace = 0
  private var isStopped = false
  /// The number of decompressed bytes delivered so far.
  package private(set) var count = 0
  /// Whether a call into this decoder is in progress, in which case it must not be reused for another body.
  private(set) var isBusy = false

  package init(_ coding: AnswerCoding.Layers) { begin(coding) }

  /// Resets the decoder for a new body.
  func begin(_ coding: AnswerCoding.Layers) {
    if layers.count > coding.count { layers.removeLast(layers.count - coding.count) }
    while layers.count < coding.count { layers.append(ContentLayer()) }
    for (number, layer) in layers.enumerated() { layer.reset(isDeflate: coding.isDeflate(number)) }
    (ended, rest, restPlace, isStopped, count) = (0, [], 0, false, 0)
  }

  /// Decompresses `bytes` and delivers the output in chunks of at most 64 KiB.
  ///
  /// - Parameters:
  ///   - bytes: the next bytes of the encoded body.
  ///   - take: receives a chunk, which is valid only during the callback, and returns false to pause decoding.
  /// - Returns: whether all input was consumed. If not, the decoder buffers the remainder; call `goOn` when ready for
  ///   more output and before calling `end`. Decoding also pauses after at most 1 MiB of output, so that the caller can
  ///   yield to other work on the event loop.
  package func decode(
    _ bytes: UnsafeRawBufferPointer, _ take: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    isBusy = true
    defer { isBusy = false }
    if !isStopped {
      var place = 0
      isStopped = try !run(bytes, &place, take)
      if isStopped { (rest, restPlace) = (Array(bytes[place...]), 0) }
      return !isStopped
    }
    if !bytes.isEmpty { rest += bytes }
    let (held, start) = (rest, restPlace)
    // The pointer is valid because `held` keeps the array alive for the whole call.
    try held.span.withUnsafeBytes { held throws(ContentError) in
      var place = start
      isStopped = try !run(held, &place, take)
      restPlace = place
    }
    if !isStopped { rest = [] }
    return !isStopped
  }

  /// Resumes decoding the buffered input. Returns whether all of it was consumed.
  package func goOn(_ take: (UnsafeRawBufferPointer) -> Bool) throws(ContentError) -> Bool {
    try decode(.nothing, take)
  }

  /// Signals the end of the body and delivers the remaining output. Returns false if decoding paused, in which case the
  /// caller must call this method again.
  ///
  /// - Parameter withConnection: whether the body ended because the connection closed, which may mean that it is
  ///   truncated.
  package func end(
    withConnection: Bool = false, _ take: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    while ended < layers.count {
      guard try goOn(take) else { return false }
      do throws(GzipError) {
        guard let piece = try layers[ended].end(withConnection: withConnection) else {
          ended += 1
          continue
        }
        if ended + 1 < layers.count {
          (layers[ended + 1].source, layers[ended + 1].sourcePlace) = (piece, 0)
        } else if !hand(piece, to: take) {
          return false
        }
      } catch { throw ContentError(error, after: count) }
    }
    return true
  }

  private func hand(_ piece: UnsafeRawBufferPointer, to take: (UnsafeRawBufferPointer) -> Bool) -> Bool {
    isBusy = true
    defer { isBusy = false }
    count += piece.count
    return take(piece)
  }

  /// Decodes up to `piecesPerCall` chunks. Returns whether all input was consumed.
  private func run(
    _ input: UnsafeRawBufferPointer, _ place: inout Int, _ take: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    do throws(GzipError) {
      for _ in 0..<Self.piecesPerCall {
        guard let piece = try next(layers.count - 1, input, &place) else { return true }
        if piece.isEmpty { continue }
        count += piece.count
        guard take(piece) else { return false }
      }
      return false
    } catch { throw ContentError(error, after: count) }
  }

  /// Returns the next output chunk of layer `number`, or nil if more input is needed. An empty chunk means that only an
  /// outer layer made progress, and the caller should try again.
  private func next(
    _ number: Int, _ input: UnsafeRawBufferPointer, _ place: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    let layer = layers[number]
    guard number > 0 else { return try layer.next(input, at: &place) }
    if let piece = try layer.next(layer.source, at: &layer.sourcePlace) { return piece }
    guard let source = try next(number - 1, input, &place) else { return nil }
    (layer.source, layer.sourcePlace) = (source, 0)
    return .nothing
  }
}
