import Clockwork
import JSON
import Testing

/// Tests the vectorized string routines. Strings shorter than a block use the scalar parser, which serves as the
/// reference.
@Suite struct LongStringTests {
  private static let escapes = [
    #"\n"#, #"\\"#, #"\\\""#, #"\\\\\\"#, #"\/\b\f\r\t"#, #"\u00e9"#, #"\uD7FF"#, #"\ud83d\ude00"#, #"\ud83d"#,
    #"\uDC00"#, #"\u12g4"#, #"\u20A""#, #"\x"#, #"\é"#, "\\\n", "\n", "\u{1f}", "\"", #"\\""#, "\\",
  ].map { Array($0.utf8) }

  private static let sequences: [[UInt8]] = [
    [0x7f], [0x80], [0xc1, 0xbf], [0xc2], [0xc2, 0x80], [0xc2, 0x80, 0x80], [0xc2, 0x22], [0xe0, 0x9f, 0xbf],
    [0xe0, 0xa0, 0x80], [0xed, 0x9f, 0xbf], [0xed, 0xa0, 0x80], [0xef, 0xbf], [0xf0, 0x8f, 0xbf, 0xbf],
    [0xf0, 0x90, 0x80], [0xf0, 0x90, 0x80, 0x80], [0xf4, 0x8f, 0xbf, 0xbf], [0xf4, 0x90, 0x80, 0x80],
    [0xf5, 0x80, 0x80, 0x80], [0xff],
  ]

  private func filler(_ count: Int) -> [UInt8] { Array(repeating: UInt8(ascii: "z"), count: count) }

  private func error(_ token: [UInt8], before: Int, after: Int) -> JSONError? {
    let text = Array(#"["\t"#.utf8) + filler(before) + token + filler(after) + Array(#"",7]"#.utf8)
    do throws(JSONError) {
      let value = try JSONValue.parse(text)
      #expect(value.elements?.map(\.bytes.count) == [text.count - 4, 1])
      return nil
    } catch { return error }
  }

  @Test("an escape or a UTF-8 sequence gets the same validation result at every offset of a block")
  func validation() {
    for token in Self.escapes + Self.sequences {
      let expected = error(token, before: 0, after: 8)
      for before in 0..<132 {
        for after in [8, 70] {
          let found = error(token, before: before, after: after)
          #expect(found?.code == expected?.code && found?.offset == expected.map { $0.offset + before }, "\(token)")
        }
      }
    }
  }

  @Test("the writer accepts only valid UTF-8, and writes nothing for invalid input")
  func encoding() {
    for sequence in Self.sequences {
      for before in 0..<132 {
        for after in [0, 130] {
          let text = filler(before) + sequence + filler(after)
          var writer = JSONWriter()
          let found = writer.string(validating: text)
          let isValid = String(validating: sequence, as: UTF8.self) != nil
          #expect(found == (!isValid ? nil : sequence == [0x7f] ? .ascii : .unicode), "\(sequence) at \(before)")
          #expect(JSONWriter.Repertoire(of: text.span) == found)
          #expect(writer.bytes.count == (isValid ? text.count + 2 : 0))
        }
      }
    }
  }

  @Test("a string survives a round trip, however much escaping expands it")
  func roundTrip() throws {
    var random = SplitMix64(seed: 1)
    let parts = ["\u{0}", "\\", "\"", "\n", "\u{1b}", "é", "語", "😀", "<a href=", "u"]
    for round in 0..<200 {
      let alphabet = parts.prefix(1 + round % parts.count)
      let text = (0..<round * 5).map { _ in alphabet.randomElement(using: &random)! }.joined()
      var writer = JSONWriter()
      writer.array {
        $0.string(validating: Array(text.utf8))
        $0.string(text)
      }
      #expect(try JSONValue.parse(writer.bytes).elements?.map(\.string) == [text, text])
    }
  }

  @Test("the end of a short string is found at every offset of the last SIMD vector")
  func shortStrings() throws {
    for before in 0..<36 {
      for after in 0..<18 {
        for (token, meaning) in [("", ""), ("é", "é"), (#"\""#, "\""), ("\t", nil), ("\"", nil)] {
          let head = String(repeating: "z", count: before)
          let tail = String(repeating: "y", count: after)
          let value = try? JSONValue.parse("\"\(head)\(token)\(tail)\"")
          #expect(value?.string == meaning.map { head + $0 + tail })
        }
      }
    }
  }

  @Test("a search finds the first match at every offset, and none beyond its slice", arguments: [1, 2, 10, 16, 17])
  func search(length: Int) {
    let needle = Array("{{$secret.abcdefg".utf8.prefix(length))
    for before in 0..<50 {
      for after in [0, 1, 15, 16] {
        let text = needle + needle.dropLast() + filler(before + 1) + needle + filler(after)
        #expect(text[length...].firstMatch(of: needle) == text.count - after - length)
        #expect(text[length..<text.count - after - 1].firstMatch(of: needle) == nil)
      }
    }
  }
}
