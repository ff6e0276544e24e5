import Messages

/// Detects crawler traps (sites that generate endless links) from the form of a URL.
extension CrawlURL {
  /// The limit on length, path depth or repeated segments that this URL exceeds, if any.
  var exceededLimit: SkipReason? {
    guard bytes.count <= CrawlLimits.urlBytes else { return .longURL }
    // A path with so few segments can exceed neither limit.
    guard path.count(where: { $0 == .slash }) > CrawlLimits.segmentRepeats else { return nil }
    // Empty segments count, because `//` grows as well.
    let segments = path.dropFirst().dropLast(path.last == .slash ? 1 : 0)
      .split(separator: .slash, omittingEmptySubsequences: false)
    guard segments.count <= CrawlLimits.pathSegments else { return .deepPath }
    let repeats = segments.contains { segment in segments.count { $0 == segment } > CrawlLimits.segmentRepeats }
    return repeats ? .repeatingPath : nil
  }

  /// A hash that is the same for URLs that differ only in words with digits, such as counters and ids. Nil if the URL
  /// has no digits.
  var shape: UInt64? {
    guard pathAndQuery.contains(where: \.isDigit) else { return nil }
    var shape: [UInt8] = []
    shape.reserveCapacity(bytes.count)
    var wordStart = 0
    var isNumber = false
    for byte in pathAndQuery {
      if byte.isDigit, !isNumber {
        // Replaces the whole word with `#`. A preceding `-` is dropped too, because a counter may become negative.
        if wordStart > 0, shape[wordStart - 1] == UInt8(ascii: "-") { wordStart -= 1 }
        shape.removeLast(shape.count - wordStart)
        shape.append(UInt8(ascii: "#"))
        isNumber = true
      } else if !byte.isDigit, !byte.isLetter {
        shape.append(byte)
        wordStart = shape.count
        isNumber = false
      } else if !isNumber {
        shape.append(byte)
      }
    }
    return OnceKey(shape).hash
  }
}
