import Testing

@testable import Charsets

@Suite("Streaming conversion from a known charset to UTF-8")
struct CharsetStreamTests {
  private func text(_ bytes: [UInt8], _ label: String, piece: Int) throws -> (text: String, flaws: Int) {
    let charset = try #require(Charset(label: Array(label.utf8)[...]))
    var stream = try #require(CharsetStream(charset))
    var text: [UInt8] = []
    for start in stride(from: 0, to: bytes.count, by: piece) {
      text += stream.read(Array(bytes[start...].prefix(piece)))
    }
    text += stream.read([])
    return (String(decoding: text, as: UTF8.self), stream.replacementCount)
  }

  @Test(
    "the decoded text is the same for every chunk size",
    arguments: [
      ("windows-1250", [0x50, 0x61, 0x77, 0x65, 0xb3, 0x0a, 0xb9], "Paweł\ną"),
      ("cp850", [0x5a, 0x6f, 0x89], "Zoë"), ("cp437", [0x81, 0x0a], "ü\n"), ("cp852", [0x88], "ł"),
      ("gb18030", [0xd6, 0xd0, 0x0a, 0xce, 0xc4, 0x2c, 0x61], "中\n文,a"), ("shift_jis", [0x93, 0xfa, 0x96, 0x7b], "日本"),
    ] as [(String, [UInt8], String)])
  func pieces(label: String, bytes: [UInt8], expected: String) throws {
    for piece in 1...bytes.count {
      let read = try text(bytes, label, piece: piece)
      #expect(read.text == expected && read.flaws == 0, "in pieces of \(piece)")
    }
  }

  @Test("invalid bytes are counted, and no stream is created for UTF-8 or UTF-16")
  func flaws() throws {
    #expect(try text([0x61, 0xff, 0xff], "gb18030", piece: 3).flaws > 0)
    #expect(CharsetStream(.utf8) == nil && CharsetStream(.utf16(isBigEndian: true)) == nil)
  }
}
