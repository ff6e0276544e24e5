import Messages

/// What a URL's form says about traps: sites that make up links without end.
extension CrawlURL {
  /// The bound that this URL exceeds by itself.
  var excess: SkipReason? {
    guard bytes.count <= CrawlLimits.urlBytes else { return .longURL }
    guard path.count(where: { $0 == .slash }) > CrawlLimits.segmentRepeats else { return nil }
    // Empty segments count, because `//` grows as well.
    let segments = path.dropFirst().dropLast(path.last == .slash ? 1 : 0)
      .split(separator: .slash, omittingEmptySubsequences: false)
    guard segments.count <= CrawlLimits.pathSegments else { return .deepPath }
    let repeats = segments.contains { segment in segments.count { $0 == segment } > CrawlLimits.segmentRepeats }
    return repeats ? .repeatingPath : nil
  }

  /// The same for URLs that differ only in words with digits, such as counters and ids. Nil if it has none.
  var shape: UInt64? {
    guard pathAndQuery.contains(where: \.isDigit) else { return nil }
    var shape: [UInt8] = []
    shape.reserveCapacity(bytes.count)
    var (wordStart, isNumber) = (0, false)
    for byte in pathAndQuery {
      if byte.isDigit, !isNumber {
        // A counter that runs backward gets a sign.
        if wordStart > 0, shape[wordStart - 1] == UInt8(ascii: "-") { wordStart -= 1 }
        shape.removeLast(shape.count - wordStart)
        shape.append(UInt8(ascii: "#"))
        isNumber = true
      } else if !byte.isDigit, !byte.isLetter {
        shape.append(byte)
        (wordStart, isNumber) = (shape.count, false)
      } else if !isNumber {
        shape.append(byte)
      }
    }
    return OnceKey(shape).hash
  }

  /// Of its first date: `2031/5`, `2031-05`, `20310512`, `year=2031` or `y=2031`.
  var year: Int? {
    var rest = pathAndQuery
    while let start = rest.firstIndex(where: \.isDigit) {
      let digits = rest[start...].prefix(while: \.isDigit)
      rest = rest[digits.endIndex...]
      let year = Self.number(digits.prefix(4))
      guard (1800...2199).contains(year) else { continue }
      if digits.count == 8, Self.isMonth(digits.dropFirst(4).prefix(2)), Self.number(digits.suffix(2)) <= 31 {
        return year
      }
      guard digits.count == 4 else { continue }
      if let separator = rest.first, "/-_.".utf8.contains(separator),
        Self.isMonth(rest.dropFirst().prefix(while: \.isDigit))
      {
        return year
      }
      guard bytes[start - 1] == .equals else { continue }
      let nameStart = bytes[..<(start - 1)].lastIndex { !$0.isLetter } ?? 0
      let name = bytes[(nameStart + 1)..<(start - 1)].lowercased
      if name == "y" || name.hasSuffix("year") { return year }
    }
    return nil
  }

  private static func number(_ digits: ArraySlice<UInt8>) -> Int { digits.reduce(0) { $0 * 10 + Int($1 - 0x30) } }

  private static func isMonth(_ digits: ArraySlice<UInt8>) -> Bool {
    digits.count <= 2 && (1...12).contains(number(digits))
  }
}
