/// The decoder for one content coding of a response body. It decompresses its input, or passes it through if it turns
/// out not to be compressed.
final class ContentLayer {
  private enum State {
    /// Too few bytes have arrived to determine the format.
    case sniffing
    case uncompressed
    case compressed
  }

  private var state = State.sniffing
  /// Whether `Content-Encoding` declares this layer as `deflate`. False means `gzip`.
  private var isDeflate = false
  // Exclusivity checks are unnecessary because `decompressor` makes no callbacks, so accesses cannot overlap.
  @exclusivity(unchecked) private var decompressor = Decompressor(.gzip, isLenient: true)
  /// A buffer for the first bytes of the body, used when the first input is too short to determine the format. This
  /// object owns and frees it.
  private let head = UnsafeMutableRawPointer.allocate(byteCount: SniffedFormat.maxBytes, alignment: 1)
  /// The number of bytes stored in `head`.
  private var headCount = 0
  /// The number of bytes in `head` that have been decoded.
  private var headOffset = 0
  /// The input of this layer when the body has several content codings and this layer is not the first to decode.
  /// `ContentDecoder` sets it to the latest output chunk of the preceding layer. It is valid until the preceding layer
  /// is called again.
  var source = UnsafeRawBufferPointer.empty
  /// The number of bytes of `source` that have been consumed.
  var sourceOffset = 0

  deinit { head.deallocate() }

  /// Resets the layer for a new body.
  func reset(isDeflate: Bool) {
    state = .sniffing
    self.isDeflate = isDeflate
    headCount = 0
    headOffset = 0
    source = .empty
    sourceOffset = 0
  }

  /// Decodes `input` from `offset`, and advances `offset` past the consumed bytes. Returns the next output chunk, which
  /// is valid until the next call, or nil if more input is needed.
  func next(_ input: UnsafeRawBufferPointer, at offset: inout Int) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .sniffing = state, !sniff(input, &offset) { return nil }
    if headOffset < headCount, let chunk = try nextChunk(buffered, &headOffset) { return chunk }
    return try nextChunk(input, &offset)
  }

  private func nextChunk(
    _ input: UnsafeRawBufferPointer, _ offset: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .compressed = state { return try decompressor.next(input, at: &offset) }
    guard offset < input.count else { return nil }
    let start = offset
    offset = min(input.count, start + InflateMemory.outputBytes)
    return UnsafeRawBufferPointer(rebasing: input[start..<offset])
  }

  /// Tries to determine the body's format and returns whether it succeeded. If the first input is long enough to
  /// decide, nothing is consumed. Otherwise, input is consumed and collected in `head` across calls.
  private func sniff(_ input: UnsafeRawBufferPointer, _ offset: inout Int) -> Bool {
    if headCount == 0, detectFormat(input[offset...].prefix(SniffedFormat.maxBytes), isComplete: false) { return true }
    let count = min(SniffedFormat.maxBytes - headCount, input.count - offset)
    guard count > 0 else { return false }
    (head + headCount).copyMemory(from: input.baseAddress! + offset, byteCount: count)
    headCount += count
    offset += count
    return detectFormat(buffered[...], isComplete: false)
  }

  /// The bytes buffered in `head`. The pointer is valid for the lifetime of this object.
  private var buffered: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: head, count: headCount) }

  private func detectFormat(_ first: Slice<UnsafeRawBufferPointer>, isComplete: Bool) -> Bool {
    switch SniffedFormat.detect(UnsafeRawBufferPointer(rebasing: first), isDeflate: isDeflate, isComplete: isComplete) {
    case nil: return false
    case .uncompressed: state = .uncompressed
    case .compressed(let format):
      decompressor.reset(format)
      state = .compressed
    }
    return true
  }

  /// Signals the end of the input, all of which must have been consumed. Returns the remaining output one chunk per
  /// call, then nil once the stream is complete. Throws if the stream is truncated or corrupt.
  ///
  /// - Parameter atConnectionClose: whether the body ended because the connection closed, so that data may be missing.
  ///   If true, compressed data that ends with a sync flush instead of a final block counts as truncated.
  func end(atConnectionClose: Bool) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .sniffing = state { _ = detectFormat(buffered[...], isComplete: true) }
    var offset = 0
    if let chunk = try next(.empty, at: &offset) { return chunk }
    if case .compressed = state { try decompressor.end(atConnectionClose: atConnectionClose) }
    return nil
  }
}

extension UnsafeRawBufferPointer {
  /// An empty buffer. It has no memory to own or free.
  static var empty: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }
}
