/// Unpacks an answer's body as it comes: `gzip` and `deflate` as servers really send them (see `BodyMark`).
///
/// A decoder has 80 KiB of memory, of which a small page touches little, and serves one answer after the other: see
/// `ContentDecoderPool`.
///
/// Guarded by: the loop's thread of the client that has it.
package final class ContentDecoder {
  /// How many pieces one call unpacks, those that one coding yields for another included: more would hold up the loop.
  private static let piecesPerCall = 16

  /// The outermost first. The first stays from one body to the next.
  private var layers = [ContentLayer()]
  /// Layers that have said that nothing is missing.
  private var ended = 0
  /// What came and was not wanted yet, from a place on.
  private var rest: [UInt8] = []
  private var restPlace = 0
  private var isStopped = false
  /// Bytes that were handed out.
  package private(set) var count = 0
  /// Whether it is on the stack, and cannot begin another body.
  private(set) var isBusy = false

  package init(_ coding: AnswerCoding.Layers) { begin(coding) }

  /// Begins another body.
  func begin(_ coding: AnswerCoding.Layers) {
    if layers.count > coding.count { layers.removeLast(layers.count - coding.count) }
    while layers.count < coding.count { layers.append(ContentLayer()) }
    for (number, layer) in layers.enumerated() { layer.reset(isDeflate: coding.isDeflate(number)) }
    (ended, rest, restPlace, isStopped, count) = (0, [], 0, false, 0)
  }

  /// Hands out what the bytes hold, in pieces of at most 64 KiB, which are valid within the call.
  ///
  /// - Parameters:
  ///   - bytes: what has come of the body.
  ///   - take: takes a piece, and returns whether it wants another now.
  /// - Returns: whether all is used. If not, the rest waits here: call `goOn` when more is wanted, and before the
  ///   body's end is told. After a mebibyte a call ends so by itself, and others should have a turn first.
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
    // Guarded by: the array lives as long as the call.
    try held.span.withUnsafeBytes { held throws(ContentError) in
      var place = start
      isStopped = try !run(held, &place, take)
      restPlace = place
    }
    if !isStopped { rest = [] }
    return !isStopped
  }

  /// Hands out what waits; returns as `decode` does.
  package func goOn(_ take: (UnsafeRawBufferPointer) -> Bool) throws(ContentError) -> Bool {
    try decode(.nothing, take)
  }

  /// Says that the body has ended. What waited for that is handed out; returns as `decode` does, but call it again.
  ///
  /// - Parameter withConnection: the end of the connection was the end of the body, which may be an accident.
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

  /// Whether all of the input is used.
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

  /// One step of a layer: an empty piece says that one further out has moved, and that there may be more.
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
