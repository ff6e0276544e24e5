/// A parsed hosts(5) file, which maps host names to addresses.
package struct HostsFile: Equatable, Sendable {
  private var table: [String: [IPBytes]] = [:]

  package init() {}

  /// Parses the contents of a hosts file.
  ///
  /// - Parameter address: parses an IP address literal, or returns nil if it is invalid.
  package init(_ text: String, address: (String) -> IPBytes?) {
    for words in ConfigurationLines.words(in: text) {
      guard let address = address(words[0]) else { continue }
      for name in words.dropFirst() {
        let known = table[name] ?? []
        if known.count < DNSLimits.addressesPerFamily, !known.contains(address) { table[name] = known + [address] }
      }
    }
  }

  /// The addresses listed for `host`, which must be lowercase, or nil if there are none.
  subscript(host: String) -> [IPBytes]? { table[host] }
}
