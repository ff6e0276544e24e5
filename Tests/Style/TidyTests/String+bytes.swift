import Glibc

/// Fast byte-based string helpers. The style rules read every line of the repository, which takes a minute with
/// `Character` operations or unoptimized generics.
extension String {
  func mentions(_ word: String) -> Bool {
    strlen(self) == utf8.count ? strstr(self, word) != nil : contains(word)
  }

  /// The lines of UTF-8 text, with an empty one after a final line break.
  static func lines(of bytes: [UInt8]) -> [String] {
    bytes.withUnsafeBufferPointer { buffer in
      guard var start = buffer.baseAddress else { return [""] }
      let end = start + buffer.count
      var lines: [String] = []
      while start <= end {
        let lineBreak = memchr(start, 0x0a, end - start).map { UnsafePointer($0.assumingMemoryBound(to: UInt8.self)) }
        let count = (lineBreak ?? end) - start
        lines.append(String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self))
        start += count + 1
      }
      return lines
    }
  }
}
