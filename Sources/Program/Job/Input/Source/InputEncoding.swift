import Charsets

/// Suggests an `--encoding` for a file that is not in UTF-8.
package enum InputEncoding {
  /// The encodings in which spreadsheets and older programs save.
  package static let common = [
    "windows-1250", "windows-1251", "windows-1252", "windows-1253", "windows-1254", "cp850", "cp852", "macintosh",
    "koi8-r", "ibm866", "gb18030", "big5", "shift_jis", "euc-kr",
  ]
  private static let maxSuggestions = 5

  /// Shows the first word beyond ASCII in each plausible encoding, so that the user can recognize the right one.
  static func advice(for text: [UInt8]) -> String {
    guard let offset = text.firstIndex(where: { $0 >= 0x80 }) else { return "" }
    // A word consists of non-ASCII bytes and the characters A to Z in either case.
    func isPart(_ byte: UInt8) -> Bool { byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 }
    let start = text[..<offset].suffix(20).lastIndex { !isPart($0) }.map { $0 + 1 } ?? max(0, offset - 20)
    let word = Array(text[start...].prefix(24).prefix(while: isPart))
    var candidates: [(name: String, word: String)] = []
    for name in common {
      guard let charset = Charset(label: Array(name.utf8)[...]), var stream = CharsetStream(charset) else { continue }
      let decoded = String(decoding: stream.read(word) + stream.read([]), as: UTF8.self)
      guard stream.replacementCount == 0, decoded.allSatisfy(\.isLetter), isPlausibleWord(decoded) else { continue }
      if !candidates.contains(where: { $0.word == decoded }) { candidates.append((name, decoded)) }
    }
    guard !candidates.isEmpty else { return ": save it as UTF-8 (in Excel \"CSV UTF-8\"), or pass --encoding" }
    let shown = candidates.prefix(maxSuggestions).map { "--encoding \($0.name) for '\($0.word)'" }.joined(
      separator: ", ")
    return ". Pass \(shown); or save it as UTF-8 (in Excel \"CSV UTF-8\")"
  }

  /// Whether the word is plausible: it uses one script, and has no uppercase character after a lowercase one.
  private static func isPlausibleWord(_ word: String) -> Bool {
    let scripts = Set(
      word.unicodeScalars.map { scalar in
        // Latin, Greek, Cyrillic, East Asian, and any other script.
        switch scalar.value {
        case ..<0x250: 0
        case 0x370..<0x400: 1
        case 0x400..<0x530: 2
        case 0x1100...: 3
        default: 4
        }
      })
    let characters = Array(word)
    let isBroken = zip(characters, characters.dropFirst()).contains { $0.isLowercase && $1.isUppercase }
    return scripts.count == 1 && !isBroken
  }
}
