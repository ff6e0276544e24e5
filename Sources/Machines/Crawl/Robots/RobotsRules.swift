import HTTP

/// The `Allow` and `Disallow` lines that apply to a crawler: the longest match decides, and `Allow` wins a tie.
package struct RobotsRules: Sendable {
  struct Rule: Sendable {
    /// With normalized escapes. `*` is any text, and a final `$` the end of the URL.
    let pattern: [UInt8]
    let allows: Bool

    init(_ text: ArraySlice<UInt8>, allows: Bool) {
      let isAnchored = text.last == .dollar
      pattern =
        RobotsRules.comparable(text.dropLast(isAnchored ? 1 : 0), escapingStars: false)
        + (isAnchored ? [.dollar] : [])
      self.allows = allows
    }
  }

  /// Locates a rule in `bytes`.
  private struct Entry {
    /// The hash of the pattern up to its first `*` or `$`.
    let prefixHash: UInt64
    let start: UInt32
    let length: UInt32
  }

  /// The rules in the format of `text`. A node keeps the rules of thousands of sites, so each site has only one buffer
  /// and an index.
  private let bytes: [UInt8]
  /// Sorted by `prefixHash`, so that a URL is compared only with the rules whose literal prefix it starts with.
  private let entries: [Entry]
  /// By length, whether any rule has a literal prefix of that length.
  private let hasPrefixOfLength: [Bool]

  init(_ rules: [Rule]) {
    var bytes = [UInt8]()
    var entries = [Entry]()
    var lengths = Set<Int>()
    bytes.reserveCapacity(rules.reduce(0) { $0 + $1.pattern.count + 2 })
    entries.reserveCapacity(rules.count)
    for rule in rules {
      let prefix = rule.pattern.prefix { $0 != .star && $0 != .dollar }
      lengths.insert(prefix.count)
      bytes.append(UInt8(ascii: rule.allows ? "+" : "-"))
      entries.append(
        Entry(prefixHash: prefix.reduce(0, Self.hash), start: UInt32(bytes.count), length: UInt32(rule.pattern.count)))
      bytes += rule.pattern
      bytes.append(0x20)
    }
    entries.sort { $0.prefixHash < $1.prefixHash }
    self.bytes = bytes
    self.entries = entries
    hasPrefixOfLength = lengths.max().map { (0...$0).map(lengths.contains) } ?? []
  }

  /// - Parameter text: rules in the format of the `text` property.
  package init(text: String) {
    let lines = Array(text.utf8).split(separator: 0x20)
    self.init(lines.map { Rule($0.dropFirst(), allows: $0.first == UInt8(ascii: "+")) })
  }

  /// Such as `-/private +/private/faq`.
  package var text: String { String(decoding: bytes.dropLast(), as: UTF8.self) }

  /// The size of `text`.
  package var byteCount: Int { bytes.count }

  package var memoryBytes: Int { bytes.count + entries.count * MemoryLayout<Entry>.stride + hasPrefixOfLength.count }

  /// - Parameter steps: the work budget for matching wildcards. A URL that exhausts it is not allowed.
  package func allow(_ url: CrawlURL, steps: inout Int) -> Bool {
    guard !entries.isEmpty, !url.pathAndQuery.elementsEqual("/robots.txt".utf8) else { return true }
    let target = Self.comparable(url.pathAndQuery, escapingStars: true)
    // A rule's rank is twice its length, plus 1 for `Allow`, so an odd rank allows. Without a match, the URL is
    // allowed.
    var best = 1
    var hash = UInt64(0)
    for length in 0..<min(target.count + 1, hasPrefixOfLength.count) {
      if length > 0 { hash = Self.hash(hash, target[length - 1]) }
      guard hasPrefixOfLength[length] else { continue }
      for entry in entries[firstEntry(from: hash)...].lazy.prefix(while: { [hash] in $0.prefixHash == hash }) {
        steps -= 1
        let pattern = bytes[Int(entry.start)..<Int(entry.start + entry.length)]
        let rank = pattern.count * 2 + (bytes[pattern.startIndex - 1] == UInt8(ascii: "+") ? 1 : 0)
        if rank > best, Self.matches(pattern, target, steps: &steps) { best = rank }
        guard steps > 0 else { return false }
      }
    }
    return best % 2 == 1
  }

  /// The index of the first entry whose hash is not lower.
  private func firstEntry(from hash: UInt64) -> Int {
    var low = 0
    var high = entries.count
    while low < high {
      let middle = (low + high) / 2
      if entries[middle].prefixHash < hash { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// One step of FNV-1a.
  private static func hash(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }

  /// Normalizes a pattern or URL for comparison. A literal `$` or `*` becomes an escape, which is how a rule writes it
  /// (RFC 9309, section 2.2.3).
  private static func comparable(_ text: ArraySlice<UInt8>, escapingStars: Bool) -> [UInt8] {
    var text = PercentEncoding.normalized(text)
    if text.contains(.dollar) { text.replace([.dollar], with: "%24".utf8) }
    if escapingStars, text.contains(.star) { text.replace([.star], with: "%2A".utf8) }
    return text
  }

  /// Matches a pattern against the start of the target. After a mismatch, only the last `*` consumes another byte, so
  /// the cost is at most the product of the lengths.
  private static func matches(_ pattern: ArraySlice<UInt8>, _ target: [UInt8], steps: inout Int) -> Bool {
    var index = pattern.startIndex
    var offset = 0
    var retry: (index: Int, offset: Int)?
    while index < pattern.endIndex, steps > 0 {
      steps -= 1
      if pattern[index] == .star {
        index += 1
        retry = (index, offset + 1)
      } else if offset == target.count {
        return pattern[index] == .dollar
      } else if pattern[index] == target[offset] {
        index = index + 1
        offset = offset + 1
      } else if let last = retry {
        (index, offset) = last
        retry = (index, offset + 1)
      } else {
        return false
      }
    }
    return index == pattern.endIndex
  }
}
