/// Decoders for the legacy multi-byte Chinese, Japanese and Korean encodings.
extension CharsetReader {
  /// Decodes the characters that start between `offset` and `end`, in any multi-byte encoding except ISO-2022-JP.
  ///
  /// Each pair of lead and trail byte is first looked up in `table`, which returns 0 for an unmapped pair. EUC-JP skips
  /// this lookup, because `table` is indexed by Shift_JIS pairs. If there is no result, gb18030, Shift_JIS and EUC-JP
  /// each try a function of their own. That function sets `character`, and `length` if needed, when it recognizes the
  /// sequence. If `character` is still 0, U+FFFD is written.
  mutating func readMultiByte(
    to end: Int, _ charset: MultiByteCharset, _ table: DoubleByteTable, into output: inout UTF8Output
  ) {
    // Borrow the span from a local copy of the array reference. Borrowing from `self` would forbid mutating `offset`.
    let input = self.bytes
    let bytes = input.span
    while offset < end {
      let lead = bytes[offset]
      guard lead >= 0x80 else {
        output.append(ascii: lead)
        offset += 1
        continue
      }
      let trail = offset + 1 < bytes.count ? bytes[offset + 1] : 0
      var character = charset == .eucJP ? 0 : table.character(lead, trail)
      var length = 2
      if character == 0 {
        // If an invalid pair has an ASCII trail byte, only the lead byte is consumed. Otherwise a stray lead byte could
        // swallow a delimiter, such as the closing quote of an HTML attribute or a JSON string.
        length = trail < 0x80 ? 1 : 2
        switch charset {
        case .gb18030: readGB18030OneOrFourBytes(lead, trail, &character, &length)
        case .shiftJIS: Self.readShiftJISSingleByte(lead, &character, &length)
        case .eucJP: readEUCJP(lead, trail, table, &character, &length)
        case .big5, .eucKR, .iso2022JP: break
        }
      }
      output.append(character)
      offset += length
    }
  }

  /// Returns the half-width katakana (U+FF61 to U+FF9F) for a byte from 0xA1 to 0xDF.
  private static func halfwidthKatakana(_ byte: UInt8) -> UInt32 { 0xff61 + UInt32(byte - 0xa1) }

  /// Decodes the non-ASCII single-byte characters of Shift_JIS: 0x80 and half-width katakana.
  private static func readShiftJISSingleByte(_ byte: UInt8, _ character: inout UInt32, _ length: inout Int) {
    switch byte {
    case 0x80:
      character = 0x80
      length = 1
    case 0xa1...0xdf:
      character = halfwidthKatakana(byte)
      length = 1
    default: break
    }
  }

  /// Decodes an EUC-JP sequence. The lead byte 0x8E introduces a half-width katakana, 0x8F a three-byte JIS X 0212
  /// character, and 0xA1 to 0xFE a JIS X 0208 character.
  private func readEUCJP(
    _ lead: UInt8, _ trail: UInt8, _ table: DoubleByteTable, _ character: inout UInt32, _ length: inout Int
  ) {
    switch lead {
    case 0x8e where (0xa1...0xdf).contains(trail): character = Self.halfwidthKatakana(trail)
    case 0x8f where offset + 2 < bytes.count && trail >= 0xa1 && bytes[offset + 2] >= 0xa1:
      character = DoubleByteTable.jis0212?.character(trail, bytes[offset + 2]) ?? 0
      length = 3
    case 0xa1...0xfe where trail >= 0xa1: character = Self.jis0208(row: lead - 0xa1, cell: trail - 0xa1, table)
    default: break
    }
  }

  /// Returns the JIS X 0208 character at the zero-based `row` and `cell`, or 0 if that position is unmapped. `table`
  /// must be the Shift_JIS table, in which each lead byte covers two rows of 94 cells.
  private static func jis0208(row: UInt8, cell: UInt8, _ table: DoubleByteTable) -> UInt32 {
    guard row < 94, cell < 94 else { return 0 }
    let lead = row / 2 + (row < 62 ? 0x81 : 0xc1)
    let trail = row % 2 == 0 ? cell + (cell < 63 ? 0x40 : 0x41) : cell + 0x9f
    return table.character(lead, trail)
  }

  /// Decodes the one-byte (euro sign) and four-byte sequences of gb18030.
  private func readGB18030OneOrFourBytes(
    _ first: UInt8, _ second: UInt8, _ character: inout UInt32, _ length: inout Int
  ) {
    if first == 0x80 {
      character = 0x20ac
      length = 1
      return
    }
    guard (0x30...0x39).contains(second), first < 0xff, offset + 3 < bytes.count else { return }
    let third = bytes[offset + 2]
    let fourth = bytes[offset + 3]
    guard (0x81...0xfe).contains(third), (0x30...0x39).contains(fourth) else { return }
    // The four bytes are the digits of an index, with the radixes 126, 10, 126 and 10. The WHATWG Encoding Standard
    // calls this index a "pointer". Indexes below 39,420 are looked up in a table. Indexes from 189,000 map linearly to
    // U+10000 through U+10FFFF.
    let pair = (Int(first) - 0x81) * 10 + Int(second) - 0x30
    let number = (pair * 126 + Int(third) - 0x81) * 10 + Int(fourth) - 0x30
    if number < DoubleByteTable.gb18030FourByte.count {
      character = UInt32(DoubleByteTable.gb18030FourByte[number])
    } else if (189_000..<1_237_576).contains(number) {
      character = UInt32(number - 189_000 + 0x1_0000)
    }
    if character != 0 { length = 4 }
  }

  // MARK: ISO-2022-JP

  /// The state of the ISO-2022-JP decoder: the character set that the last escape sequence selected.
  enum ISO2022JPState { case ascii, roman, katakana, doubleByte }

  mutating func readISO2022JP(to end: Int, _ table: DoubleByteTable, into output: inout UTF8Output) {
    while offset < end {
      let byte = bytes[offset]
      if byte == 0x1b, let mode = stateAfterEscapeSequence() {
        iso2022JPState = mode
        offset += 3
        continue
      }
      // Non-ASCII bytes, a stray ESC (0x1B), shift out (0x0E) and shift in (0x0F) are invalid. For these, `character`
      // is 0, which `output` writes as U+FFFD.
      var character: UInt32 = byte < 0x80 && byte != 0x1b && byte != 0x0e && byte != 0x0f ? UInt32(byte) : 0
      var length = 1
      switch iso2022JPState {
      case .ascii: break
      // JIS X 0201 Roman is ASCII with a yen sign in place of the backslash and an overline in place of the tilde.
      case .roman: character = byte == 0x5c ? 0xa5 : byte == 0x7e ? 0x203e : character
      case .katakana where byte > 0x20: character = byte < 0x60 ? Self.halfwidthKatakana(byte + 0x80) : 0
      case .doubleByte where byte > 0x20 && byte < 0x7f:
        let cell = offset + 1 < bytes.count ? bytes[offset + 1] : 0
        character = (0x21...0x7e).contains(cell) ? Self.jis0208(row: byte - 0x21, cell: cell - 0x21, table) : 0
        if cell > 0x20 { length = 2 }
      case .katakana, .doubleByte: break
      }
      output.append(character)
      offset += length
    }
  }

  /// Returns the state that the three-byte escape sequence at `offset` selects, or nil if it is unknown or truncated.
  private func stateAfterEscapeSequence() -> ISO2022JPState? {
    guard offset + 2 < bytes.count else { return nil }
    return switch (bytes[offset + 1], bytes[offset + 2]) {
    case (UInt8(ascii: "("), UInt8(ascii: "B")): .ascii
    case (UInt8(ascii: "("), UInt8(ascii: "J")): .roman
    case (UInt8(ascii: "("), UInt8(ascii: "I")): .katakana
    case (UInt8(ascii: "$"), UInt8(ascii: "@")), (UInt8(ascii: "$"), UInt8(ascii: "B")): .doubleByte
    default: nil
    }
  }
}
