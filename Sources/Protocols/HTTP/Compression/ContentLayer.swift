/// The decoder for one content coding of a response body. It decompresses its input, or passes it through if it turns
/// out not to be compressed.
final class ContentLayer {
  private enum State {
    /// Too few bytes have arrived to determine the format.
    case unclear
    case plain
    case packed
  }

  private var state = State.unclear
  private var isDeflate = false
  // Exclusivity checks are unnecessary because `unpacker` makes no callbacks, so accesses cannot overlap.
  @exclusivity(unchecked) private var unpacker = Unpacker(.gzip, isLenient: true)
  /// A buffer for the first bytes of the body, used when the first input is too short to determine the format. This
  /// object owns and frees it.
  private let head = UnsafeMutableRawPointer.allocate(byteCount: BodyMark.mostBytes, alignment: 1)
  private var (headCount, headPlace) = (0, 0)
  /// The latest output of the next outer layer, consumed up to `sourcePlace`. It is valid until that layer is called
  /// again.
  var source = UnsafeRawBufferPointer.nothing
  var sourcePlace = 0

  deinit { head.deallocate() }

  /// Resets the layer for a new body.
  func reset(isDeflate: Bool) {
    (state, self.isDeflate, headCount, headPlace) = (.unclear, isDeflate, 0, 0)
    (source, sourcePlace) = (.nothing, 0)
  }

  /// Returns the next output chunk, which is valid until the next call, or nil if the input is exhausted and more is
  /// needed.
  func next(_ input: UnsafeRawBufferPointer, at place: inout Int) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .unclear = state, !look(input, &place) { return nil }
    if headPlace < headCount, let piece = try piece(kept, &headPlace) { return piece }
    return try piece(input, &place)
  }

  private func piece(
    _ input: UnsafeRawBufferPointer, _ place: inout Int
  ) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .packed = state { return try unpacker.next(input, at: &place) }
    guard place < input.count else { return nil }
    let start = place
    place = min(input.count, start + InflateMemory.textBytes)
    return UnsafeRawBufferPointer(rebasing: input[start..<place])
  }

  /// Tries to determine the body's format and returns whether it succeeded. Input is consumed (copied to `head`) only
  /// if the first input is too short to decide.
  private func look(_ input: UnsafeRawBufferPointer, _ place: inout Int) -> Bool {
    if headCount == 0, decide(input[place...].prefix(BodyMark.mostBytes), isAll: false) { return true }
    let count = min(BodyMark.mostBytes - headCount, input.count - place)
    guard count > 0 else { return false }
    (head + headCount).copyMemory(from: input.baseAddress! + place, byteCount: count)
    (headCount, place) = (headCount + count, place + count)
    return decide(kept[...], isAll: false)
  }

  /// The bytes buffered in `head`. The pointer is valid for the lifetime of this object.
  private var kept: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: head, count: headCount) }

  private func decide(_ first: Slice<UnsafeRawBufferPointer>, isAll: Bool) -> Bool {
    switch BodyMark.of(UnsafeRawBufferPointer(rebasing: first), isDeflate: isDeflate, isAll: isAll) {
    case nil: return false
    case .plain: state = .plain
    case .packed(let format):
      unpacker.reset(format)
      state = .packed
    }
    return true
  }

  /// Signals the end of the input, all of which must have been consumed. Returns the remaining output one chunk per
  /// call, then nil once the stream is complete. Throws if the stream is truncated or corrupt.
  func end(withConnection: Bool) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .unclear = state { _ = decide(kept[...], isAll: true) }
    var place = 0
    if let piece = try next(.nothing, at: &place) { return piece }
    if case .packed = state { try unpacker.end(withConnection: withConnection) }
    return nil
  }
}

extension UnsafeRawBufferPointer {
  /// An empty buffer. It has no memory to own or free.
  static var nothing: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }
}
