/// A parsed hosts(5) file, which maps host names to addresses.
package struct HostsFile: Equatable, Sendable {
  private var table: [String: [IPBytes]] = [:]

  package init() {}

  /// Parses the contents of a hosts file.
  ///
  /// - Parameter address: a function that parses an IP address literal, and returns nil for an invalid one.
  package init(_ text: String, address: (String) -> IPBytes?) {
    for words in ConfigurationLines.words(in: text) {
      guard let address = address(words[0]) else { continue }
      for name in words.dropFirst() {
        let existing = table[name] ?? []
        if existing.count < DNSLimits.maxAddressesPerFamily, !existing.contains(address) {
          table[name] = existing + [address]
        }
      }
    }
  }

  /// The addresses listed for `host`, or nil if there are none. The caller must pass `host` in lowercase.
  subscript(host: String) -> [IPBytes]? { table[host] }
}
