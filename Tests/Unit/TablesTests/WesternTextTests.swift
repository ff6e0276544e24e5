import Testing

@testable import Tables

/// Tests encoding detection for tables that were saved in a regional encoding, which the file does not declare.
@Suite("Windows-1252 is distinguished from similar encodings") struct WesternTextTests {
  private func bytes(_ text: String, _ encoding: [Character: UInt8]) -> [UInt8] {
    text.flatMap { character in encoding[character].map { [$0] } ?? Array(String(character).utf8) }
  }

  private static let western: [Character: UInt8] = Dictionary(
    uniqueKeysWithValues: "ÄÖÜäöüßéèêëàâçîïôûùœñáíóúãõåæøÉìò’–°²®¿¡«»€ªº".map { character in
      let value = character.unicodeScalars.first!.value
      let high: [UInt32: UInt8] = [0x153: 0x9c, 0x2019: 0x92, 0x2013: 0x96, 0x20ac: 0x80]
      return (character, high[value] ?? UInt8(value))
    })

  @Test(
    "western European names and words are detected as Windows-1252",
    arguments: [
      "Jürgen Groß, Köln–Bonn", "François, l’été, cœur, Œ".replacing("Œ", with: "œuvre"), "Señor Núñez, Coruña, ¿Qué?",
      "São Paulo, João, Camões, irmã", "Niccolò, Forlì, città", "Søren, Ærø".replacing("Æ", with: "æ"),
      "Åse".lowercased(),
      "12 m², 5 €, n° 3, Foo®", "ÄRGER, MÜLLER", "Zoë, Citroën", "lunes 1º",
    ])
  func western(text: String) { #expect(WesternText.isLikely(bytes(text, Self.western)[...]), "\(text)") }

  @Test(
    "text in other encodings is not detected as Windows-1252, which would give the wrong characters",
    arguments: [
      // Windows-1250: Polish, Czech, Hungarian, Croatian, Romanian.
      [0x50, 0x61, 0x77, 0x65, 0xb3], [0x47, 0x64, 0x61, 0xf1, 0x73, 0x6b], [0x4a, 0x69, 0xf8, 0xed],
      [0x4e, 0xec, 0x6d, 0x65, 0x63], [0x45, 0x72, 0x64, 0xf5, 0x73], [0x52, 0x61, 0x64, 0x69, 0xe6],
      [0x42, 0x72, 0xe3, 0x69, 0x6c, 0x61], [0xa3, 0xf3, 0x64, 0x9f],
      // Windows-1254: Turkish.
      [0x41, 0x79, 0xfe, 0x65], [0x59, 0xfd, 0x6c, 0x6d, 0x61, 0x7a],
      // Old Macs and DOS.
      [0x4a, 0x9f, 0x72, 0x67, 0x65, 0x6e], [0x47, 0x72, 0x6f, 0xa7], [0x5a, 0x6f, 0x89], [0x4a, 0x81, 0x72, 0x67],
      // UTF-8 after a byte that is not valid UTF-8.
      [0xe9, 0x2c, 0x4a, 0xc3, 0xbc, 0x72, 0x67],
    ] as [[UInt8]])
  func others(text: [UInt8]) { #expect(!WesternText.isLikely(text[...])) }
}
