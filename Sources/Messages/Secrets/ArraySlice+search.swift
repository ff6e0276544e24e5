import Glibc

extension ArraySlice<UInt8> {
  /// The index at which `needle`, which is not empty, first occurs. Far faster than `firstRange(of:)`.
  func firstMatch(of needle: [UInt8]) -> Int? {
    withUnsafeBytes { bytes in
      // Guarded by: this slice, which outlives the call.
      guard let base = bytes.baseAddress else { return nil }
      var offset = 0
      while bytes.count - offset >= needle.count,
        let found = memchr(base + offset, Int32(needle[0]), bytes.count - offset - needle.count + 1)
      {
        offset = UnsafeRawPointer(found) - base
        if memcmp(found, needle, needle.count) == 0 { return startIndex + offset }
        offset += 1
      }
      return nil
    }
  }
}
