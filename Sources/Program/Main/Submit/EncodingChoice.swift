import Charsets
import Flags

/// `--encoding`: what a file's bytes stand for, where the file does not tell.
enum EncodingChoice {
  static let flag = Flag(
    "encoding", .value("E"), "character encoding of FILE, such as windows-1250 (default: auto-detect)")

  /// Those that spreadsheets and older programs save in.
  private static let usual = [
    "windows-1250", "windows-1251", "windows-1252", "windows-1253", "windows-1254", "cp850", "cp852", "macintosh",
    "koi8-r", "ibm866", "gb18030", "big5", "shift_jis", "euc-kr",
  ]
  private static let offered = 5

  /// - Returns: nil for Unicode's own, which a file tells by itself.
  static func stream(_ flags: ScannedFlags) throws(UsageError) -> CharsetStream? {
    guard let name = flags.text("encoding") else { return nil }
    guard let charset = Charset(label: Array(name.utf8)[...]) else {
      throw flags.error(
        "encoding", "'\(Table.printable(name))' is not a known encoding; use utf-8, \(usual.joined(separator: ", "))")
    }
    if let stream = CharsetStream(charset) { return stream }
    if case .pairs = charset {
      throw flags.error("encoding", "this system lacks the C library's table for \(name) (libc-gconv-modules-extra)")
    }
    return nil
  }

  /// How the first word that is no ASCII reads in each that may be meant: its owner knows it.
  static func offers(for text: [UInt8]) -> String {
    guard let place = text.firstIndex(where: { $0 >= 0x80 }) else { return "" }
    func isPart(_ byte: UInt8) -> Bool { byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 }
    let start = text[..<place].suffix(20).lastIndex { !isPart($0) }.map { $0 + 1 } ?? max(0, place - 20)
    let word = Array(text[start...].prefix(24).prefix(while: isPart))
    var readings: [(name: String, word: String)] = []
    for name in usual {
      guard let charset = Charset(label: Array(name.utf8)[...]), var stream = CharsetStream(charset) else { continue }
      let reading = String(decoding: stream.read(word) + stream.read([]), as: UTF8.self)
      guard stream.flaws == 0, reading.allSatisfy(\.isLetter), isOneScript(reading) else { continue }
      if !readings.contains(where: { $0.word == reading }) { readings.append((name, reading)) }
    }
    guard !readings.isEmpty else { return ": save it as UTF-8 (in Excel \"CSV UTF-8\"), or pass --encoding" }
    let shown = readings.prefix(offered).map { "--encoding \($0.name) for '\($0.word)'" }.joined(separator: ", ")
    return ". Pass \(shown); or save it as UTF-8 (in Excel \"CSV UTF-8\")"
  }

  /// No word begins in one alphabet and ends in another, nor has it a capital behind a small letter.
  private static func isOneScript(_ word: String) -> Bool {
    let kinds = Set(
      word.unicodeScalars.map { scalar in
        switch scalar.value {
        case ..<0x250: 0
        case 0x370..<0x400: 1
        case 0x400..<0x530: 2
        case 0x1100...: 3
        default: 4
        }
      })
    let letters = Array(word)
    let isBroken = zip(letters, letters.dropFirst()).contains { $0.isLowercase && $1.isUppercase }
    return kinds.count == 1 && !isBroken
  }
}
