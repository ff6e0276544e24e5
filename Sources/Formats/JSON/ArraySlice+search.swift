import JSONScan

extension ArraySlice<UInt8> {
  /// Returns the subslice at `range`, given as zero-based offsets from `startIndex`, like the indices of `span`.
  @inlinable @inline(__always)
  subscript(offsets range: Range<Int>) -> Self { self[startIndex &+ range.lowerBound..<startIndex &+ range.upperBound] }

  /// Returns whether the slice starts with `prefix`. Much faster than `starts(with:)`.
  package func hasPrefix(_ prefix: [UInt8]) -> Bool {
    prefix.withUnsafeBufferPointer { StringScan.has($0, at: 0, in: span) }
  }

  /// Returns the slice index of the first occurrence of `needle`, or nil if there is none. `needle` must not be empty.
  /// Much faster than `firstRange(of:)`.
  package func firstMatch(of needle: [UInt8]) -> Int? {
    guard count >= needle.count else { return nil }
    let offset = withUnsafeBufferPointer { jsonscan_find($0.baseAddress, $0.count, needle, needle.count) }
    return offset < count ? startIndex + offset : nil
  }
}
