/// Decoders for the legacy multi-byte Chinese, Japanese and Korean encodings.
extension CharsetReader {
  mutating func readPairs(
    to end: Int, _ charset: PairCharset, _ table: PairTable, into output: inout UTF8Output
  ) {
    // Borrow the span from a local copy of the array reference. Borrowing from `self` would forbid mutating `place`.
    let input = self.bytes
    let bytes = input.span
    while place < end {
      let lead = bytes[place]
      guard lead >= 0x80 else {
        output.append(ascii: lead)
        place += 1
        continue
      }
      let trail = place + 1 < bytes.count ? bytes[place + 1] : 0
      var character = charset == .japaneseEUC ? 0 : table.character(lead, trail)
      var length = 2
      if character == 0 {
        // If an invalid pair has an ASCII trail byte, that byte is not consumed: it may be the quote that ends a value.
        length = trail < 0x80 ? 1 : 2
        switch charset {
        case .gb18030: readRest(lead, trail, &character, &length)
        case .shiftJIS: Self.readSingle(lead, &character, &length)
        case .japaneseEUC: readEUC(lead, trail, table, &character, &length)
        case .big5, .korean, .japaneseMail: break
        }
      }
      output.append(character)
      place += length
    }
  }

  private static func halfwidth(_ byte: UInt8) -> UInt32 { 0xff61 + UInt32(byte - 0xa1) }

  /// Decodes the non-ASCII single-byte characters of Shift_JIS: 0x80 and half-width katakana.
  private static func readSingle(_ byte: UInt8, _ character: inout UInt32, _ length: inout Int) {
    switch byte {
    case 0x80: (character, length) = (0x80, 1)
    case 0xa1...0xdf: (character, length) = (halfwidth(byte), 1)
    default: break
    }
  }

  private func readEUC(
    _ lead: UInt8, _ trail: UInt8, _ table: PairTable, _ character: inout UInt32, _ length: inout Int
  ) {
    switch lead {
    case 0x8e where (0xa1...0xdf).contains(trail): character = Self.halfwidth(trail)
    case 0x8f where place + 2 < bytes.count && trail >= 0xa1 && bytes[place + 2] >= 0xa1:
      character = PairTable.japaneseSupplement?.character(trail, bytes[place + 2]) ?? 0
      length = 3
    case 0xa1...0xfe where trail >= 0xa1: character = Self.japanese(row: lead - 0xa1, cell: trail - 0xa1, table)
    default: break
    }
  }

  /// Looks up a JIS X 0208 character by its zero-based row and cell in the Shift_JIS table, where each lead byte covers
  /// two rows of 94 cells. Returns 0 if it is unmapped.
  private static func japanese(row: UInt8, cell: UInt8, _ table: PairTable) -> UInt32 {
    guard row < 94, cell < 94 else { return 0 }
    let lead = row / 2 + (row < 62 ? 0x81 : 0xc1)
    let trail = row % 2 == 0 ? cell + (cell < 63 ? 0x40 : 0x41) : cell + 0x9f
    return table.character(lead, trail)
  }

  /// Decodes the one-byte (euro sign) and four-byte sequences of gb18030.
  private func readRest(_ first: UInt8, _ second: UInt8, _ character: inout UInt32, _ length: inout Int) {
    if first == 0x80 { return (character, length) = (0x20ac, 1) }
    guard (0x30...0x39).contains(second), first < 0xff, place + 3 < bytes.count else { return }
    let (third, fourth) = (bytes[place + 2], bytes[place + 3])
    guard (0x81...0xfe).contains(third), (0x30...0x39).contains(fourth) else { return }
    let pair = (Int(first) - 0x81) * 10 + Int(second) - 0x30
    let number = (pair * 126 + Int(third) - 0x81) * 10 + Int(fourth) - 0x30
    if number < PairTable.gb18030Rest.count {
      character = UInt32(PairTable.gb18030Rest[number])
    } else if (189_000..<1_237_576).contains(number) {
      character = UInt32(number - 189_000 + 0x1_0000)
    }
    if character != 0 { length = 4 }
  }

  // MARK: ISO-2022-JP

  /// The state of the ISO-2022-JP decoder: the character set that the last escape sequence selected.
  enum MailMode { case latin, roman, katakana, pairs }

  mutating func readMail(to end: Int, _ table: PairTable, into output: inout UTF8Output) {
    while place < end {
      let byte = bytes[place]
      if byte == 0x1b, let mode = escape() {
        mail = mode
        place += 3
        continue
      }
      var character: UInt32 = byte < 0x80 && byte != 0x1b && byte != 0x0e && byte != 0x0f ? UInt32(byte) : 0
      var length = 1
      switch mail {
      case .latin: break
      case .roman: character = byte == 0x5c ? 0xa5 : byte == 0x7e ? 0x203e : character
      case .katakana where byte > 0x20: character = byte < 0x60 ? Self.halfwidth(byte + 0x80) : 0
      case .pairs where byte > 0x20 && byte < 0x7f:
        let cell = place + 1 < bytes.count ? bytes[place + 1] : 0
        character = (0x21...0x7e).contains(cell) ? Self.japanese(row: byte - 0x21, cell: cell - 0x21, table) : 0
        if cell > 0x20 { length = 2 }
      case .katakana, .pairs: break
      }
      output.append(character)
      place += length
    }
  }

  private func escape() -> MailMode? {
    guard place + 2 < bytes.count else { return nil }
    return switch (bytes[place + 1], bytes[place + 2]) {
    case (UInt8(ascii: "("), UInt8(ascii: "B")): .latin
    case (UInt8(ascii: "("), UInt8(ascii: "J")): .roman
    case (UInt8(ascii: "("), UInt8(ascii: "I")): .katakana
    case (UInt8(ascii: "$"), UInt8(ascii: "@")), (UInt8(ascii: "$"), UInt8(ascii: "B")): .pairs
    default: nil
    }
  }
}
