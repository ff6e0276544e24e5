import JSONScan

extension ArraySlice<UInt8> {
  /// A part by its offsets from `startIndex`, as they are in `span`.
  @inlinable @inline(__always)
  subscript(offsets range: Range<Int>) -> Self { self[startIndex &+ range.lowerBound..<startIndex &+ range.upperBound] }

  /// Far faster than `starts(with:)`.
  package func hasPrefix(_ prefix: [UInt8]) -> Bool {
    prefix.withUnsafeBufferPointer { StringScan.has($0, at: 0, in: span) }
  }

  /// The index at which `needle`, which is not empty, first occurs. Far faster than `firstRange(of:)`.
  package func firstMatch(of needle: [UInt8]) -> Int? {
    guard count >= needle.count else { return nil }
    let offset = withUnsafeBufferPointer { jsonscan_find($0.baseAddress, $0.count, needle, needle.count) }
    return offset < count ? startIndex + offset : nil
  }
}
