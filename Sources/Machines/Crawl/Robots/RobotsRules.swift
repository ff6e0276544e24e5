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

    var rank: Int { pattern.count * 2 + (allows ? 1 : 0) }
    var literalPrefix: ArraySlice<UInt8> { pattern.prefix { $0 != .star && $0 != .dollar } }
  }

  private let rules: [Rule]
  /// By a hash of their literal prefix, so that a URL meets only the rules that it starts like.
  private let candidates: [UInt64: [Rule]]
  private let hasPrefixOfLength: [Bool]

  init(_ rules: [Rule]) {
    self.rules = rules
    candidates = Dictionary(grouping: rules) { $0.literalPrefix.reduce(0, Self.hash) }
    let lengths = Set(rules.map(\.literalPrefix.count))
    hasPrefixOfLength = lengths.max().map { (0...$0).map(lengths.contains) } ?? []
  }

  /// - Parameter text: as `text` gives it.
  package init(text: String) {
    let lines = Array(text.utf8).split(separator: 0x20)
    self.init(lines.map { Rule($0.dropFirst(), allows: $0.first == UInt8(ascii: "+")) })
  }

  /// Such as `-/private +/private/faq`.
  package var text: String {
    rules.map { ($0.allows ? "+" : "-") + String(decoding: $0.pattern, as: UTF8.self) }.joined(separator: " ")
  }

  /// Of `text`.
  package var byteCount: Int { rules.reduce(0) { $0 + $1.pattern.count + 2 } }

  /// - Parameter steps: the budget for wildcards. A URL that exhausts it is not allowed.
  package func allow(_ url: CrawlURL, steps: inout Int) -> Bool {
    guard !rules.isEmpty, !url.pathAndQuery.elementsEqual("/robots.txt".utf8) else { return true }
    let target = Self.comparable(url.pathAndQuery, escapingStars: true)
    var (best, hash) = (1, UInt64(0))
    for length in 0..<min(target.count + 1, hasPrefixOfLength.count) {
      if length > 0 { hash = Self.hash(hash, target[length - 1]) }
      guard hasPrefixOfLength[length], let rules = candidates[hash] else { continue }
      for rule in rules {
        steps -= 1
        if rule.rank > best, Self.matches(rule.pattern, target, steps: &steps) { best = rule.rank }
        guard steps > 0 else { return false }
      }
    }
    return best % 2 == 1
  }

  private static func hash(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }

  /// Section 2.2.3: a rule writes the characters `*` and `$` as escapes.
  private static func comparable(_ text: ArraySlice<UInt8>, escapingStars: Bool) -> [UInt8] {
    var text = PercentEncoding.normalized(text)
    if text.contains(.dollar) { text.replace([.dollar], with: "%24".utf8) }
    if escapingStars, text.contains(.star) { text.replace([.star], with: "%2A".utf8) }
    return text
  }

  /// After a mismatch only the last `*` takes another byte, so the cost is at most the product of the lengths.
  private static func matches(_ pattern: [UInt8], _ target: [UInt8], steps: inout Int) -> Bool {
    var (index, offset) = (0, 0)
    var retry: (index: Int, offset: Int)?
    while index < pattern.count, steps > 0 {
      steps -= 1
      if pattern[index] == .star {
        index += 1
        retry = (index, offset + 1)
      } else if offset == target.count {
        return pattern[index] == .dollar
      } else if pattern[index] == target[offset] {
        (index, offset) = (index + 1, offset + 1)
      } else if let last = retry {
        (index, offset) = last
        retry = (index, offset + 1)
      } else {
        return false
      }
    }
    return index == pattern.count
  }
}
