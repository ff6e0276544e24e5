/// One section of AWS's `credentials` or `config` file.
struct AWSProfile {
  private var settings: [String: String] = [:]

  /// Parses one section of the file `text`. A setting that is indented under `s3 =` gets a key such as
  /// `s3.addressing_style`.
  ///
  /// - Parameter name: the name of the section. For a profile, it matches both `[name]` and `[profile name]`.
  init(named name: String, kind: String = "profile", in text: [UInt8]) {
    var isSelected = false
    var parent: (key: String, indent: Int)?
    for line in text.split(whereSeparator: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }) {
      let content = line.drop(while: Self.isSpace)
      guard let first = content.first, !"#;".utf8.contains(first) else { continue }
      if first == UInt8(ascii: "[") {
        let section = Self.trimmed(content.dropFirst().prefix { $0 != UInt8(ascii: "]") })
        let matchesUnquoted = section == "\(kind) \(name)" || kind == "profile" && section == name
        isSelected = matchesUnquoted || CommandWords.split(section) == [kind, name]
        parent = nil
      } else if isSelected, let separator = content.firstIndex(where: "=:".utf8.contains) {
        let key = Self.trimmed(content[..<separator]).lowercased()
        let value = Self.trimmed(content[(separator + 1)...])
        let indent = line.count - content.count
        if let parent, indent > parent.indent {
          settings["\(parent.key).\(key)"] = value
        } else {
          settings[key] = value
          // A setting without a value starts a nested block. Its key is truncated, because every nested key repeats it.
          parent = value.isEmpty ? (String(key.prefix(64)), indent) : nil
        }
      }
    }
  }

  var isEmpty: Bool { settings.isEmpty }

  subscript(key: String) -> String? { settings[key].flatMap { $0.isEmpty ? nil : $0 } }

  private static func isSpace(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

  private static func trimmed(_ bytes: ArraySlice<UInt8>) -> String {
    var remaining = bytes.drop(while: isSpace)
    while remaining.last.map(isSpace) == true { remaining.removeLast() }
    return String(decoding: remaining, as: UTF8.self)
  }
}
