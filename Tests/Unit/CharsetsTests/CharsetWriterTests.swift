import Charsets
import Testing

@Suite struct CharsetWriterTests {
  /// The expected bytes come from Python's codecs.
  @Test(
    arguments: [
      ("gbk", "a绿茶", [0x61, 0xc2, 0xcc, 0xb2, 0xe8]), ("shift_jis", "表ｱ한", [0x95, 0x5c, 0xb1, 0x3f]),
      ("euc-jp", "茶", [0xc3, 0xe3]), ("big5", "茶", [0xaf, 0xf9]), ("euc-kr", "차", [0xc2, 0xf7]),
      ("iso-2022-jp", "茶", [0x1b, 0x24, 0x42, 0x43, 0x63, 0x1b, 0x28, 0x42]),
      ("windows-1251", "Чай茶", [0xd7, 0xe0, 0xe9, 0x3f]), ("latin1", "€ü", [0x80, 0xfc]), ("utf-16", "ü", nil),
    ] as [(String, String, [UInt8]?)])
  func writes(label: String, text: String, bytes: [UInt8]?) throws {
    let charset = try #require(Charset(label: Array(label.utf8)[...]))
    #expect(CharsetWriter(charset)?.bytes(of: text[...]) { _ in "?" } == bytes)
  }
}
