/// One coding of a body: gives what it holds, or the bytes themselves where they turn out not to be packed.
final class ContentLayer {
  private enum State {
    /// It is not clear what the body is.
    case unclear
    case plain
    case packed
  }

  private var state = State.unclear
  private var isDeflate = false
  // Unchecked: it calls nobody.
  @exclusivity(unchecked) private var unpacker = Unpacker(.gzip, isLenient: true)
  /// The first bytes, where they came in so small pieces that they had to wait. Owned by this object, which frees it.
  private let head = UnsafeMutableRawPointer.allocate(byteCount: BodyMark.mostBytes, alignment: 1)
  private var (headCount, headPlace) = (0, 0)
  /// What the layer outside gave last, and how much of it is used. Valid until that layer is asked again.
  var source = UnsafeRawBufferPointer.nothing
  var sourcePlace = 0

  deinit { head.deallocate() }

  /// Begins another body.
  func reset(isDeflate: Bool) {
    (state, self.isDeflate, headCount, headPlace) = (.unclear, isDeflate, 0, 0)
    (source, sourcePlace) = (.nothing, 0)
  }

  /// The next piece, valid until the next call; nil when all of the input is used and more is needed.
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

  /// Whether it is clear now what the body is. Bytes are taken out of the input only where there are too few.
  private func look(_ input: UnsafeRawBufferPointer, _ place: inout Int) -> Bool {
    if headCount == 0, decide(input[place...].prefix(BodyMark.mostBytes), isAll: false) { return true }
    let count = min(BodyMark.mostBytes - headCount, input.count - place)
    guard count > 0 else { return false }
    (head + headCount).copyMemory(from: input.baseAddress! + place, byteCount: count)
    (headCount, place) = (headCount + count, place + count)
    return decide(kept[...], isAll: false)
  }

  /// The bytes that had to wait. Valid as long as this object lives.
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

  /// Says that the input has ended, all of which is used. Gives what waited for that, piece by piece; nil when nothing
  /// is left, and nothing is missing.
  func end(withConnection: Bool) throws(GzipError) -> UnsafeRawBufferPointer? {
    if case .unclear = state { _ = decide(kept[...], isAll: true) }
    var place = 0
    if let piece = try next(.nothing, at: &place) { return piece }
    if case .packed = state { try unpacker.end(withConnection: withConnection) }
    return nil
  }
}

extension UnsafeRawBufferPointer {
  /// No bytes, which nobody owns.
  static var nothing: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }
}
