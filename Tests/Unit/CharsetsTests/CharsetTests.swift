import Clockwork
import Glibc
import Testing

@testable import Charsets

/// Decodes `bytes` from the charset named by `label`, in chunks of `piece` bytes.
private func text(_ bytes: [UInt8], _ label: String, piece: Int = .max) throws -> String {
  let charset = try #require(Charset(label: Array(label.utf8)[...]))
  var reader = try #require(CharsetReader(bytes, from: 0, in: charset))
  while !reader.isAtEnd { reader.read(piece) }
  return try #require(String(validating: reader.text, as: UTF8.self))
}

@Suite("Charsets")
struct CharsetTests {
  static let words: [(String, [UInt8], String)] = [
    ("ISO-8859-1", [0x80, 0x20, 0xe9], "€ é"), ("latin1", [0x93, 0x94], "“”"), ("ascii", [0xfc], "ü"),
    ("iso-8859-2", [0xb1, 0xea], "ąę"), ("windows-1250", [0x9e, 0xb3], "žł"),
    ("windows-1251", [0xcf, 0xf0, 0xe8, 0xe2, 0xe5, 0xf2], "Привет"),
    ("KOI8-R", [0xf0, 0xd2, 0xc9, 0xd7, 0xc5, 0xd4], "Привет"), ("windows-1253", [0xc1, 0xfe], "Αώ"),
    ("iso-8859-9", [0xfd, 0xfe], "ış"), ("windows-1255", [0xe0, 0xc7], "א\u{5b7}"), ("windows-1256", [0xc7], "ا"),
    ("tis-620", [0xa1], "ก"), ("iso-8859-15", [0xa4], "€"), ("macintosh", [0x8a], "ä"),
    ("gb2312", [0xd6, 0xd0, 0xce, 0xc4], "中文"), ("gbk", [0x81, 0x40, 0x80], "丂€"),
    ("gb18030", [0x94, 0x39, 0xfc, 0x36, 0x81, 0x30, 0x84, 0x36], "😀¥"), ("Big5", [0xa4, 0xa4, 0xa4, 0xe5], "中文"),
    ("big5", [0x88, 0x62, 0xa1, 0xe3], "Ê̄～"), ("Shift_JIS", [0x93, 0xfa, 0x96, 0x7b, 0xb1], "日本ｱ"),
    ("sjis", [0x87, 0x40, 0x5c, 0x7e], "①\\~"), ("EUC-JP", [0xc6, 0xfc, 0x8e, 0xb1, 0xfc, 0xe2], "日ｱ髙"),
    ("euc-jp", [0x8f, 0xb0, 0xa1], "丂"),
    ("ISO-2022-JP", [0x61, 0x1b, 0x24, 0x42, 0x46, 0x7c, 0x1b, 0x28, 0x42, 0x62], "a日b"),
    ("euc-kr", [0xc7, 0xd1, 0x81, 0x41], "한갂"), ("UTF-16", [0x61, 0, 0x3d, 0xd8, 0, 0xde], "a😀"),
    ("utf-16be", [0, 0x61, 0x4e, 0x2d], "a中"),
  ]

  @Test("each charset is decoded as browsers decode it", arguments: words)
  func charset(label: String, bytes: [UInt8], expected: String) throws {
    // Compare scalars, because `String` equality treats composed and decomposed characters as equal.
    #expect(try Array(text(bytes, label).unicodeScalars) == Array(expected.unicodeScalars))
    #expect(try Array(text(bytes, label, piece: 1).unicodeScalars) == Array(expected.unicodeScalars))
  }

  @Test(
    "aliases and spelling variants of a label name the same charset",
    arguments: [
      (" UTF_8\t", "utf-8"), ("unicode-1-1-utf-8", "utf8"), ("windows1251", "CP1251"), ("GB_2312-80", "gb18030"),
      ("x-sjis", "Shift-JIS"), ("ks_c_5601-1987", "euc-kr"), ("iso-ir-100", "windows-1252"), ("ISO8859-8-I", "visual"),
    ])
  func labels(one: String, other: String) throws {
    let charset = try #require(Charset(label: Array(one.utf8)[...]))
    #expect(charset == Charset(label: Array(other.utf8)[...]))
  }

  @Test(
    "unknown labels, and charsets that browsers refuse to decode, are rejected",
    arguments: ["", "utf8mb4", "none", "utf-7", "hz-gb-2312", "iso-2022-cn", "iso-2022-kr", "x"])
  func unknown(label: String) { #expect(Charset(label: Array(label.utf8)[...]) == nil) }

  @Test(
    "invalid bytes become U+FFFD, and decoding continues after them",
    arguments: [
      ("gbk", [0x81, 0x22, 0x61], "\u{fffd}\"a"), ("shift_jis", [0x81, 0x3e], "\u{fffd}>"),
      ("gbk", [0x61, 0xd6], "a\u{fffd}"), ("euc-jp", [0xff, 0xff, 0x61], "\u{fffd}a"),
      ("utf-16", [0x3d, 0xd8, 0x61, 0, 0x62], "\u{fffd}a\u{fffd}"), ("utf-8", [0x61, 0xff, 0xc3], "a\u{fffd}\u{fffd}"),
      ("windows-1253", [0xff], "\u{fffd}"), ("gb18030", [0x84, 0x31, 0xa5, 0x30], "\u{fffd}1\u{fffd}0"),
    ] as [(String, [UInt8], String)])
  func flaws(label: String, bytes: [UInt8], expected: String) throws {
    #expect(try text(bytes, label) == expected)
  }

  /// Encodes each scalar with the C library's `iconv`, which is independent of the tables under test. Omits scalars
  /// that `iconv` cannot encode.
  private func bytes(of scalars: [Unicode.Scalar], in charset: String) -> [(bytes: [UInt8], scalar: Unicode.Scalar)] {
    guard let descriptor = iconv_open(charset, "UTF-8"), descriptor != iconv_t(bitPattern: -1) else { return [] }
    defer { iconv_close(descriptor) }
    return scalars.compactMap { scalar in
      var input = Array(String(scalar).utf8).map { CChar(bitPattern: $0) }
      var output = [CChar](repeating: 0, count: 16)
      var inputLeft = input.count
      var outputLeft = 16
      let result = input.withUnsafeMutableBufferPointer { input in
        output.withUnsafeMutableBufferPointer { output in
          var from = input.baseAddress
          var to = output.baseAddress
          return iconv(descriptor, &from, &inputLeft, &to, &outputLeft)
        }
      }
      return result == 0 ? (output.prefix(16 - outputLeft).map { UInt8(bitPattern: $0) }, scalar) : nil
    }
  }

  @Test(
    "text encoded by iconv decodes to the original, also across chunk boundaries",
    arguments: [
      ("ISO-8859-2", "iso-8859-2"), ("ISO-8859-7", "iso-8859-7"), ("CP1251", "windows-1251"),
      ("CP1257", "windows-1257"),
      ("KOI8-U", "koi8-u"), ("GB18030", "gb18030"), ("GBK", "gbk"), ("BIG5", "big5"), ("CP932", "shift_jis"),
      ("EUC-JP", "euc-jp"), ("UHC", "euc-kr"), ("UTF-16LE", "utf-16le"),
    ])
  func roundTrip(theirs: String, ours: String) throws {
    var generator = SplitMix64(seed: 12)
    // Use only letters: `iconv` encodes some symbols to bytes that browsers decode as a different symbol.
    let letters: [ClosedRange<UInt32>] = [0xc0...0x24f, 0x391...0x3c9, 0x410...0x44f, 0x4e00...0x9fa5, 0xac00...0xd7a3]
    let scalars = (0..<20_000).compactMap {
      Unicode.Scalar(UInt32.random(in: letters[$0 % letters.count], using: &generator))
    }
    let written = bytes(of: scalars, in: theirs)
    // Minimal systems lack some of the `iconv` tables.
    guard !written.isEmpty else { return }
    let read = Array(try text(written.flatMap(\.bytes), ours, piece: 7).unicodeScalars)
    #expect(read.count == written.count)
    let different = zip(read, written).filter { $0 != $1.scalar }
    #expect(different.isEmpty, "\(different.prefix(5))")
  }
}
