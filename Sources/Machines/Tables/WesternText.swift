/// Decodes Windows-1252, and distinguishes it from other legacy code pages by heuristics.
enum WesternText {
  /// The Unicode scalars for the bytes 0x80 to 0x9f; 0 for unassigned bytes.
  private static let scalars: [UInt32] = [
    0x20ac, 0, 0x201a, 0x192, 0x201e, 0x2026, 0x2020, 0x2021, 0x2c6, 0x2030, 0x160, 0x2039, 0x152, 0, 0x17d, 0,
    0, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014, 0x2dc, 0x2122, 0x161, 0x203a, 0x153, 0, 0x17e, 0x178,
  ]

  static func scalar(_ byte: UInt8) -> UInt32 {
    (0x80..<0xa0).contains(byte) ? scalars[Int(byte - 0x80)] : UInt32(byte)
  }

  /// Whether the text looks like a western European language in Windows-1252. Returns false when in doubt, because the
  /// user can specify the encoding, but cannot take back a thousand garbled names that were already sent.
  ///
  /// In Cyrillic, Greek, Arabic or Chinese text, non-ASCII bytes are adjacent, while a western word has isolated ones
  /// among ASCII characters. Text in a Central European, Turkish, classic Mac or DOS code page decodes to symbols
  /// inside words, or to words that mix the accented characters of different languages.
  static func isLikely(_ text: ArraySlice<UInt8>) -> Bool {
    var nonASCIICount = 0
    var adjacentCount = 0
    var index = text.startIndex
    while let start = text[index...].firstIndex(where: { $0 >= 0x80 }) {
      var word = Word(text, around: start)
      guard word.isWestern else { return false }
      nonASCIICount += word.nonASCIICount
      adjacentCount += word.adjacentCount
      index = word.range.upperBound
    }
    // At most a third of the non-ASCII bytes may follow another one.
    return adjacentCount * 3 <= nonASCIICount
  }

  /// A run of ASCII letters and non-ASCII bytes.
  private struct Word {
    private let text: ArraySlice<UInt8>
    let range: Range<Int>
    /// The number of non-ASCII bytes checked, and the number of those that follow another non-ASCII byte.
    private(set) var nonASCIICount = 0
    private(set) var adjacentCount = 0

    init(_ text: ArraySlice<UInt8>, around index: Int) {
      var start = index
      var end = index
      // Scan at most 64 bytes each way, because no western word is longer.
      while start > text.startIndex, index - start < 64, Self.isPart(text[start - 1]) { start -= 1 }
      while end < text.endIndex, end - index < 64, Self.isPart(text[end]) { end += 1 }
      self.text = text
      range = start..<end
    }

    private static func isPart(_ byte: UInt8) -> Bool { byte >= 0x80 || (byte | 0x20) &- 0x61 < 26 }

    /// Whether the non-ASCII byte at `index` is plausible in a western word. Also updates the two counts.
    mutating func isWesternByte(at index: Int) -> Bool {
      let byte = text[index]
      nonASCIICount += 1
      let before = index > range.lowerBound ? text[index - 1] : 0
      let next = index + 1 < range.upperBound ? text[index + 1] : 0
      if before >= 0x80 { adjacentCount += 1 }
      guard scalar(byte) != 0 else { return false }
      // This byte pair is a UTF-8 character, so the text mixes encodings.
      if byte == 0xc3, (0x80..<0xc0).contains(next) { return false }
      guard isLetter(byte) else { return isPlausibleSymbol(byte, index, between: before, next) }
      return isPlausibleLetter(byte, between: before, next)
    }

    /// Whether all non-ASCII bytes of the word are plausible, and its accented characters belong to one language. Read
    /// it only once, because it updates the counts.
    var isWestern: Bool {
      mutating get {
        var letters: Set<UInt8> = []
        for index in range where text[index] >= 0x80 {
          guard isWesternByte(at: index) else { return false }
          if isLetter(text[index]) { letters.insert(lowercased(text[index])) }
        }
        return letters.count < 2 || languages.contains { letters.isSubset(of: $0) }
      }
    }

    /// Whether the symbol is plausible at its position in a word. `before` and `next` are 0 at the word's edges.
    private func isPlausibleSymbol(_ byte: UInt8, _ index: Int, between before: UInt8, _ next: UInt8) -> Bool {
      // Inside a word, any symbol is also accepted directly after another non-ASCII symbol.
      switch (before != 0, next != 0) {
      case (true, true): innerSymbols.contains(byte) || before >= 0x80 && !isLetter(before)
      // At the end of a word, ² (0xb2) and ³ (0xb3) are plausible only in short units such as m² and cm³.
      case (true, false):
        trailingSymbols.contains(byte) || (byte == 0xb2 || byte == 0xb3) && index - range.lowerBound <= 3
      case (false, true): leadingSymbols.contains(byte)
      case (false, false): true
      }
    }

    /// Whether the letter is plausible between its neighbors. Some bytes are rare letters in Windows-1252 but common
    /// ones in other code pages, so they are accepted only in contexts where western languages use them.
    private func isPlausibleLetter(_ byte: UInt8, between before: UInt8, _ next: UInt8) -> Bool {
      let isUpper = (0xc0...0xde).contains(byte) || [0x8a, 0x8c, 0x8e, 0x9f].contains(byte)
      // An accented capital between a letter and a lowercase letter suggests another code page.
      if isUpper, before != 0, (0x61...0x7a).contains(next) { return false }
      return switch lowercased(byte) {
      // ð and þ are the Turkish ğ and ş.
      case 0xf0, 0xfe: false
      // ñ, ã and õ are the Central European ń, ă and ő.
      case 0xf1: "aeiou".utf8.contains(next | 0x20) || next >= 0xc0
      case 0xe3: next == 0 || "oes".utf8.contains(next | 0x20)
      case 0xf5: next == 0 || "en".utf8.contains(next | 0x20)
      // ì, ù and ý are ě, ů and the Turkish ı. They must be at the edge of a word or before an apostrophe (0x92).
      case 0xec, 0xf9, 0xfd: next == 0 || before == 0 || next == 0x92
      // æ is ć, as in names that end in -ić. œ (0x9c) is ś.
      case 0xe6: next != 0 || before | 0x20 != UInt8(ascii: "i")
      case 0x9c: before == 0 ? "uisdcn".utf8.contains(next | 0x20) : next | 0x20 == UInt8(ascii: "u")
      default: true
      }
    }
  }

  /// Whether a non-ASCII byte is a letter in Windows-1252. 0xd7 and 0xf7 are × and ÷.
  private static func isLetter(_ byte: UInt8) -> Bool {
    byte >= 0xc0 && byte != 0xd7 && byte != 0xf7
      || [0x8a, 0x8c, 0x8e, 0x9a, 0x9c, 0x9e, 0x9f, 0xaa, 0xba].contains(byte)
  }

  private static func lowercased(_ byte: UInt8) -> UInt8 {
    switch byte {
    case 0xc0...0xde: byte | 0x20
    case 0x8a, 0x8c, 0x8e: byte | 0x10
    case 0x9f: 0xff
    default: byte
    }
  }

  /// The symbols allowed inside a word: apostrophes, dashes, the no-break space and the middle dot.
  private static let innerSymbols: Set<UInt8> = [0x92, 0x96, 0x97, 0xa0, 0xad, 0xb4, 0xb7]
  /// The symbols allowed at the end of a word: `innerSymbols`, closing quotes, the ellipsis, trademark signs, and the
  /// `°` of `n°`.
  private static let trailingSymbols = innerSymbols.union([
    0x85, 0x91, 0x93, 0x94, 0x99, 0x9b, 0xa9, 0xab, 0xae, 0xb0, 0xbb,
  ])
  /// The symbols allowed at the start of a word, such as opening quotes, `¡` and `¿`.
  private static let leadingSymbols = innerSymbols.union([
    0x82, 0x84, 0x85, 0x8b, 0x91, 0x93, 0x95, 0xa1, 0xa7, 0xa9, 0xab, 0xbb, 0xbf,
  ])

  /// For each language, the non-ASCII letters that can occur together in a word. The letters of the last set have the
  /// same bytes in the Central European code page.
  private static let languages: [Set<UInt8>] = [
    "äöüßé", "àâæçéèêëîïôœùûüÿ", "áéíñóúü", "áâãàçéêíóôõúü", "àèéìòù", "äöåæøéèüó", "éëïöüèêó", "áâäçéëíîóôöúüýßšž",
  ].map { Set($0.unicodeScalars.map(byte)) }

  /// The Windows-1252 byte for a letter.
  private static func byte(_ letter: Unicode.Scalar) -> UInt8 {
    letter.value < 0x100 ? UInt8(letter.value) : UInt8(0x80 + (scalars.firstIndex(of: letter.value) ?? 0))
  }
}
