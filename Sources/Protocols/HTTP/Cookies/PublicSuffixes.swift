/// The Public Suffix List: domains such as `co.uk` under which anyone can register a name. A site may not set cookies
/// for a public suffix, because they would be sent to every other site under it.
package struct PublicSuffixes: Sendable {
  /// The rules for one domain name. More than one can apply.
  private struct Rule: OptionSet {
    let rawValue: UInt8
    static let isSuffix = Rule(rawValue: 1)
    /// A wildcard rule, such as `*.ck`: every direct subdomain is a public suffix.
    static let childrenAreSuffixes = Rule(rawValue: 2)
    /// An exception rule, such as `!www.ck`: the name is not a public suffix although a wildcard matches it.
    static let isException = Rule(rawValue: 4)
  }

  /// The rules, keyed by the 64-bit hash of the domain name; the names themselves are not stored. At worst, a hash
  /// collision makes a site's domain look like a public suffix, so that its subdomains cannot share cookies.
  private var rules: [UInt64: Rule] = [:]

  /// The built-in approximation that is used when no list is available. Its public suffixes are the top-level domains
  /// and the common second-level domains of country-code registries, such as `co.uk` and `com.br`. It lacks geographic
  /// suffixes (`chiyoda.tokyo.jp`) and hosting providers' suffixes (`github.io`), so sites under those suffixes can set
  /// cookies for each other.
  package static let fallback = PublicSuffixes()

  private init() {}

  /// Parses the contents of the list file published at publicsuffix.org. Both its ICANN section and its private section
  /// are used, as in browsers. Returns nil if the file contains no rules.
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

  /// Returns whether `host` may set cookies for the domain `host[start...]`, which is either `host` itself or one of
  /// its parent domains. This is allowed only if that domain is longer than the public suffix of `host`. For example,
  /// `a.shop.co.uk` may set cookies for `shop.co.uk`, but not for `co.uk`.
  func allowsCookies(domainFrom start: Int, of host: Span<UInt8>) -> Bool {
    // The rules do not cover a host name with a trailing dot, so such a host is denied.
    guard host.count > 0, host[host.count - 1] != Octet.dot else { return false }
    return start < suffixStart(of: host)
  }

  /// Returns the offset in `host` at which its public suffix begins. The domains are examined from shortest to longest:
  /// `uk`, `co.uk`, `shop.co.uk`.
  private func suffixStart(of host: Span<UInt8>) -> Int {
    var hash = NameHash()
    // The offset of the longest public suffix found so far.
    var suffixStart = host.count
    // The offset of the domain being examined.
    var start = host.count
    var parentRule = Rule.childrenAreSuffixes  // The default rule: an unlisted TLD is a public suffix.
    var end = host.count
    while end > 0 {
      let parentStart = start
      start = end
      while start > 0, host[start - 1] != Octet.dot {
        start -= 1
        hash.add(host[start])
      }
      let rule = rules.isEmpty ? Self.fallbackRule(host, start) : rules[hash.value] ?? []
      if rule.contains(.isException) { return parentStart }
      if rule.contains(.isSuffix) || parentRule.contains(.childrenAreSuffixes) { suffixStart = start }
      parentRule = rule
      hash.add(Octet.dot)
      end = start - 1
    }
    return suffixStart
  }

  /// Returns the rule for the domain at offset `start` when no list is loaded. The domain is a public suffix if it is
  /// one of `registryNames` followed by a two-letter top-level domain.
  private static func fallbackRule(_ host: Span<UInt8>, _ start: Int) -> Rule {
    let dot = host.count - 3
    guard dot > start, host[dot] == Octet.dot else { return [] }
    for name in registryNames where host.equals(name, in: start..<dot) { return .isSuffix }
    return []
  }

  /// The second-level labels that country-code registries commonly use, such as the `co` of `co.uk`.
  private static let registryNames: [StaticString] = [
    "ac", "co", "com", "edu", "go", "gob", "gouv", "gov", "govt", "gv", "ltd", "mil", "ne", "net", "nom", "or", "org",
    "plc", "sch",
  ]

  /// Adds the rule on one line of the list, ignoring anything after the first whitespace. Comment lines (`//`) and
  /// empty lines are skipped.
  private mutating func add(_ line: ArraySlice<UInt8>) {
    guard let first = line.first, first != Octet.slash else { return }
    var name = line.prefix { $0 > Octet.space }
    var rule = Rule.isSuffix
    if first == UInt8(ascii: "!") {
      name = name.dropFirst()
      rule = .isException
    }
    if first == UInt8(ascii: "*") {
      name = name.dropFirst(2)
      rule = .childrenAreSuffixes
    }
    guard !name.isEmpty else { return }
    let hash = name.allSatisfy { $0 < 0x80 } ? NameHash(name) : NameHash(Self.ascii(name)[...])
    rules[hash.value, default: []].insert(rule)
  }

  /// Converts an internationalized name to the ASCII (Punycode) form that host names use.
  private static func ascii(_ name: ArraySlice<UInt8>) -> [UInt8] {
    let labels = name.split(separator: Octet.dot).map { label in
      label.allSatisfy { $0 < 0x80 } ? Array(label) : Array("xn--".utf8) + Punycode.encode(label)
    }
    return Array(labels.joined(separator: [Octet.dot]))
  }
}

/// An FNV-1a hash computed from the last byte to the first, so that one pass over a host name yields the hash of each
/// parent domain.
private struct NameHash {
  private(set) var value: UInt64 = 0xcbf2_9ce4_8422_2325

  init() {}

  init(_ name: ArraySlice<UInt8>) {
    for byte in name.reversed() { add(byte) }
  }

  mutating func add(_ byte: UInt8) { value = (value ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }
}
