/// A tokenizer for the line syntax that resolv.conf, hosts, nsswitch.conf and gai.conf share.
enum ConfigurationLines {
  /// Returns the whitespace-separated words of each line, lowercased. Comments and empty lines are skipped.
  static func words(in text: String) -> [[String]] {
    text.utf8.split(separator: UInt8(ascii: "\n")).compactMap { line in
      let words = line.prefix { $0 != UInt8(ascii: "#") && $0 != UInt8(ascii: ";") }.split { $0 <= 32 }
      return words.isEmpty ? nil : words.map { String(decoding: $0.map(DomainName.lowercased), as: UTF8.self) }
    }
  }
}
