/// One section of AWS's `credentials` or `config` file.
struct AWSProfile {
  private var settings: [String: String] = [:]

  /// - Parameter name: matches both `[name]` and `[profile name]`.
  init(named name: String, in text: [UInt8]) {
    var isSelected = false
    for line in text.split(whereSeparator: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }) {
      let content = line.drop(while: Self.isSpace)
      if content.first == UInt8(ascii: "[") {
        let section = Self.trimmed(content.dropFirst().prefix { $0 != UInt8(ascii: "]") })
        isSelected = section == name || section == "profile \(name)"
      } else if isSelected, let equals = content.firstIndex(of: UInt8(ascii: "=")) {
        // A comment with `=` becomes a key that starts with `#` or `;`, which nothing asks for.
        settings[Self.trimmed(content[..<equals]).lowercased()] = Self.trimmed(content[(equals + 1)...])
      }
    }
  }

  subscript(key: String) -> String? { settings[key].flatMap { $0.isEmpty ? nil : $0 } }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

  private static func trimmed(_ bytes: ArraySlice<UInt8>) -> String {
    var rest = bytes.drop(while: isSpace)
    while rest.last.map(isSpace) == true { rest.removeLast() }
    return String(decoding: rest, as: UTF8.self)
  }
}
