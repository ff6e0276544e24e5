/// A streaming decompressor for `gzip` and `deflate` response bodies. It tolerates a body whose actual format differs
/// from its `Content-Encoding` (see `SniffedFormat`). A body may have been compressed several times; each coding is
/// decoded by one `ContentLayer`.
///
/// Each layer allocates 80 KiB, even for a small body. To avoid that cost per response, `ContentDecoderPool` reuses
/// decoders.
///
/// Guarded by: the event loop thread of the HTTP client that owns the decoder.
package final class ContentDecoder {
  /// The maximum number of chunks that one call of `decode` decompresses, including those passed between layers. The
  /// limit keeps that call from stalling the event loop.
  private static let maxChunksPerCall = 16

  /// One layer per content coding, outermost (decoded first) to innermost. `begin` reuses the existing layers for the
  /// next body.
  private var layers = [ContentLayer()]
  /// The number of layers, counted from the outermost, that `end` has drained and found complete.
  private var finishedLayers = 0
  /// The input that was received but not consumed because decoding paused. Decoding resumes at `backlogOffset`.
  private var backlog: [UInt8] = []
  private var backlogOffset = 0
  private var isPaused = false
  /// The number of decompressed bytes delivered so far.
  package private(set) var outputByteCount = 0
  /// Whether `decode` or an `output` callback is running. The decoder must not be reused for another body during that
  /// time.
  private(set) var isBusy = false

  package init(_ coding: ResponseCoding.Layers) { begin(coding) }

  /// Resets the decoder for a new body.
  func begin(_ coding: ResponseCoding.Layers) {
    if layers.count > coding.count { layers.removeLast(layers.count - coding.count) }
    while layers.count < coding.count { layers.append(ContentLayer()) }
    for (index, layer) in layers.enumerated() { layer.reset(isDeflate: coding.isDeflate(index)) }
    finishedLayers = 0
    backlog = []
    backlogOffset = 0
    isPaused = false
    outputByteCount = 0
  }

  /// Decompresses `bytes` and delivers the output in chunks of at most 64 KiB.
  ///
  /// Decoding pauses when `output` returns false. It also pauses after `maxChunksPerCall` chunks (at most 1 MiB), so
  /// that the caller can yield to other work on the event loop.
  ///
  /// - Parameters:
  ///   - bytes: the next bytes of the encoded body.
  ///   - output: receives a chunk, which is valid only during the callback, and returns whether to continue.
  /// - Returns: true if all input was decoded, or false if decoding paused. After a pause, the decoder keeps the
  ///   unconsumed input. Call `resume` until it returns true, and only then call `end`.
  package func decode(
    _ bytes: UnsafeRawBufferPointer, _ output: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    isBusy = true
    defer { isBusy = false }
    if !isPaused {
      var offset = 0
      isPaused = try !run(bytes, &offset, output)
      if isPaused {
        backlog = Array(bytes[offset...])
        backlogOffset = 0
      }
      return !isPaused
    }
    if !bytes.isEmpty { backlog += bytes }
    let bufferedInput = backlog
    let start = backlogOffset
    // The pointer is valid because `bufferedInput` keeps the array alive for the whole call.
    try bufferedInput.span.withUnsafeBytes { bufferedInput throws(ContentError) in
      var offset = start
      isPaused = try !run(bufferedInput, &offset, output)
      backlogOffset = offset
    }
    if !isPaused { backlog = [] }
    return !isPaused
  }

  /// Resumes decoding after a pause. Returns true if all buffered input was decoded, or false if decoding paused again.
  package func resume(_ output: (UnsafeRawBufferPointer) -> Bool) throws(ContentError) -> Bool {
    try decode(.empty, output)
  }

  /// Signals the end of the body and delivers the remaining output. Returns false if decoding paused, in which case the
  /// caller must call this method again.
  ///
  /// - Parameter atConnectionClose: whether the body ended because the connection closed, which may mean that it is
  ///   truncated.
  package func end(
    atConnectionClose: Bool = false, _ output: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    while finishedLayers < layers.count {
      guard try resume(output) else { return false }
      do throws(GzipError) {
        guard let chunk = try layers[finishedLayers].end(atConnectionClose: atConnectionClose) else {
          finishedLayers += 1
          continue
        }
        if finishedLayers + 1 < layers.count {
          layers[finishedLayers + 1].source = chunk
          layers[finishedLayers + 1].sourceOffset = 0
        } else if !deliver(chunk, to: output) {
          return false
        }
      } catch { throw ContentError(error, after: outputByteCount) }
    }
    return true
  }

  private func deliver(_ chunk: UnsafeRawBufferPointer, to output: (UnsafeRawBufferPointer) -> Bool) -> Bool {
    isBusy = true
    defer { isBusy = false }
    outputByteCount += chunk.count
    return output(chunk)
  }

  /// Decodes up to `maxChunksPerCall` chunks. Returns true if all input was decoded, or false if decoding paused.
  private func run(
    _ input: UnsafeRawBufferPointer, _ offset: inout Int, _ output: (UnsafeRawBufferPointer) -> Bool
  ) throws(ContentError) -> Bool {
    do throws(GzipError) {
      for _ in 0..<Self.maxChunksPerCall {
        guard let chunk = try next(layers.count - 1, input, &offset) else { return true }
        if chunk.isEmpty { continue }
        outputByteCount += chunk.count
        guard output(chunk) else { return false }
      }
      return false
    } catch { throw ContentError(error, after: outputByteCount) }
  }

  /// Returns the next output chunk of layer `index`, or nil if more input is needed. An empty chunk means that only an
  /// outer layer made progress, and the caller should try again.
  private func next(
    _ index: Int, _ input: UnsafeRawBufferPointer, _ offset: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    let layer = layers[index]
    guard index > 0 else { return try layer.next(input, at: &offset) }
    if let chunk = try layer.next(layer.source, at: &layer.sourceOffset) { return chunk }
    guard let source = try next(index - 1, input, &offset) else { return nil }
    layer.source = source
    layer.sourceOffset = 0
    return .empty
  }
}
