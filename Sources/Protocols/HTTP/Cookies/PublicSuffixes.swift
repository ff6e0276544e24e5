/// The domains under which anybody may have a name, such as `co.uk`: no site there may set cookies for all others.
package struct PublicSuffixes: Sendable {
  /// What is said of a name; more than one may hold.
  private struct Rule: OptionSet {
    let rawValue: UInt8
    static let isSuffix = Rule(rawValue: 1)
    /// `*.ck`: so is every name right below it.
    static let childrenAreSuffixes = Rule(rawValue: 2)
    /// `!www.ck`: this one is not, though its neighbours are.
    static let isNone = Rule(rawValue: 4)
  }

  /// By the names' hashes: the names themselves are not needed. Two that share a hash of 64 bits would at worst cost a
  /// site cookies that it wants to share with its neighbours.
  private var rules: [UInt64: Rule] = [:]

  /// What holds where there is no list: a top-level domain is a suffix, and so is what registries of countries have
  /// below theirs, as in `co.uk` and `com.br`. Missing are towns (`chiyoda.tokyo.jp`) and the names that hosting
  /// companies share out (`github.io`): customers there could set cookies for each other.
  package static let withoutList = PublicSuffixes()

  private init() {}

  /// Reads the list of publicsuffix.org, both of its parts, as browsers do; nil for a text without any rule.
  package init?(list: [UInt8]) {
    rules.reserveCapacity(12_000)
    var start = 0
    while start < list.count {
      let end = list[start...].firstIndex(of: Octet.lineFeed) ?? list.count
      add(list[start..<end])
      start = end + 1
    }
    if rules.isEmpty { return nil }
  }

  /// Whether a host may set cookies for a domain above it: one that has more than the host's public suffix.
  ///
  /// - Parameter start: where the domain begins in the host.
  func allow(domainFrom start: Int, of host: Span<UInt8>) -> Bool {
    // The root's own dot is no part of a name that these rules know.
    guard host.count > 0, host[host.count - 1] != Octet.dot else { return false }
    return start < suffixStart(of: host)
  }

  private func suffixStart(of host: Span<UInt8>) -> Int {
    var hash = NameHash()
    // Of the longest suffix so far, and of the domain that was looked at last.
    var (suffixStart, start) = (host.count, host.count)
    var parentsRule = Rule.childrenAreSuffixes  // The root's: what no rule names is a suffix at the top.
    var end = host.count
    while end > 0 {
      let parentsStart = start
      start = end
      while start > 0, host[start - 1] != Octet.dot {
        start -= 1
        hash.add(host[start])
      }
      let rule = rules.isEmpty ? Self.ruleWithoutList(host, start) : rules[hash.value] ?? []
      if rule.contains(.isNone) { return parentsStart }
      if rule.contains(.isSuffix) || parentsRule.contains(.childrenAreSuffixes) { suffixStart = start }
      parentsRule = rule
      hash.add(Octet.dot)
      end = start - 1
    }
    return suffixStart
  }

  private static func ruleWithoutList(_ host: Span<UInt8>, _ start: Int) -> Rule {
    let dot = host.count - 3
    guard dot > start, host[dot] == Octet.dot else { return [] }
    for name in registryNames where host.equals(name, in: start..<dot) { return .isSuffix }
    return []
  }

  private static let registryNames: [StaticString] = [
    "ac", "co", "com", "edu", "go", "gob", "gouv", "gov", "govt", "gv", "ltd", "mil", "ne", "net", "nom", "or", "org",
    "plc", "sch",
  ]

  /// A line: a rule up to the first blank, a comment, or nothing.
  private mutating func add(_ line: ArraySlice<UInt8>) {
    guard let first = line.first, first != Octet.slash else { return }
    var name = line.prefix { $0 > Octet.space }
    var rule = Rule.isSuffix
    if first == UInt8(ascii: "!") { (name, rule) = (name.dropFirst(), .isNone) }
    if first == UInt8(ascii: "*") { (name, rule) = (name.dropFirst(2), .childrenAreSuffixes) }
    guard !name.isEmpty else { return }
    let hash = name.allSatisfy { $0 < 0x80 } ? NameHash(name) : NameHash(Self.ascii(name)[...])
    rules[hash.value, default: []].insert(rule)
  }

  /// As hosts have it.
  private static func ascii(_ name: ArraySlice<UInt8>) -> [UInt8] {
    let labels = name.split(separator: Octet.dot).map { label in
      label.allSatisfy { $0 < 0x80 } ? Array(label) : Array("xn--".utf8) + Punycode.encode(label)
    }
    return Array(labels.joined(separator: [Octet.dot]))
  }
}

/// FNV-1a from the last byte to the first: one pass over a host has the hash of each domain above it.
private struct NameHash {
  private(set) var value: UInt64 = 0xcbf2_9ce4_8422_2325

  init() {}

  init(_ name: ArraySlice<UInt8>) {
    for byte in name.reversed() { add(byte) }
  }

  mutating func add(_ byte: UInt8) { value = (value ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }
}
