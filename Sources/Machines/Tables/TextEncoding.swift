/// The character encoding of an input file, detected from its first bytes.
package enum TextEncoding: Equatable, Sendable {
  case utf8
  case utf16(isBigEndian: Bool)
  /// The "ANSI" code page of Windows in western Europe and the Americas.
  case windows1252
  /// Only ASCII has been seen, which is the same in UTF-8 and Windows-1252. The first non-ASCII character decides.
  case undecided

  /// The name to show to the user, who may need to correct the detection; nil for UTF-8 and ASCII.
  var name: String? {
    switch self {
    case .utf8, .undecided: nil
    case .utf16: "UTF-16"
    case .windows1252: "Windows-1252"
    }
  }

  /// - Parameters:
  ///   - head: the file's first bytes.
  ///   - isWholeFile: whether `head` is the entire file.
  /// - Throws: if the file is an archive or a workbook, or if its encoding cannot be detected.
  package init(of head: ArraySlice<UInt8>, isWholeFile: Bool) throws(TableError) {
    try Self.rejectWorkbooks(head)
    if head.starts(with: [0xff, 0xfe]) || head.starts(with: [0xfe, 0xff]) {
      self = .utf16(isBigEndian: head.first == 0xfe)
      return
    }
    if let isBigEndian = Self.unmarkedUTF16(head.prefix(4_096)) {
      self = .utf16(isBigEndian: isBigEndian)
      return
    }
    guard let first = head.firstIndex(where: { $0 >= 0x80 }) else {
      self = .undecided
      return
    }
    let fromFirstNonASCII = head[first...]
    let complete = isWholeFile ? fromFirstNonASCII : fromFirstNonASCII.dropLast(UTF8Tail.length(of: fromFirstNonASCII))
    if UTF8Tail.isValid(complete) {
      self = .utf8
    } else if WesternText.isLikely(head) {
      self = .windows1252
    } else {
      throw Self.containsUTF8(fromFirstNonASCII)
        ? TableError(
          .content,
          "the text mixes UTF-8 with another encoding, as when files are concatenated: save it again "
            + "as UTF-8")
        : TableError(.charset, "the text is not UTF-8, and not clearly Windows-1252")
    }
  }

  /// Whether text that is not valid UTF-8 contains some UTF-8. One byte pair like that of `é` rarely occurs in other
  /// encodings, and two are taken as proof.
  private static func containsUTF8(_ text: ArraySlice<UInt8>) -> Bool {
    text.indices.dropLast().count { text[$0] == 0xc3 && (0x80..<0xc0).contains(text[$0 + 1]) } > 1
  }

  /// Throws if the file has the signature of a zip archive or of a legacy Office file.
  private static func rejectWorkbooks(_ head: ArraySlice<UInt8>) throws(TableError) {
    if head.starts(with: [0x50, 0x4b, 0x03, 0x04]) {
      throw TableError(.content, "this is a workbook or zip archive inside another archive: extract it first")
    }
    if head.starts(with: [0xd0, 0xcf, 0x11, 0xe0]) {
      throw TableError(
        .content,
        "this is an old Excel workbook (.xls) or an encrypted one: save it as .xlsx "
          + "without a password, or as CSV UTF-8")
    }
  }

  /// Detects UTF-16 without a byte order mark, in which every ASCII character has one zero byte.
  ///
  /// - Returns: whether the text is big-endian; nil if it is not UTF-16.
  private static func unmarkedUTF16(_ head: ArraySlice<UInt8>) -> Bool? {
    var zeros = [0, 0]
    for (index, byte) in head.enumerated() where byte == 0 { zeros[index & 1] += 1 }
    // At least a tenth of the bytes must be zero, and ten times as many at odd offsets as at even ones, or vice versa.
    guard head.count > 1, (zeros[0] + zeros[1]) * 10 >= head.count else { return nil }
    if zeros[0] * 10 <= zeros[1] { return false }
    return zeros[1] * 10 <= zeros[0] ? true : nil
  }
}

/// Handles a UTF-8 sequence that is split at the end of a chunk.
enum UTF8Tail {
  /// The number of trailing bytes that form an incomplete character.
  static func length(of bytes: ArraySlice<UInt8>) -> Int {
    for back in 1...3 where back <= bytes.count {
      let byte = bytes[bytes.endIndex - back]
      // Skip continuation bytes. The lead byte gives the character's length.
      if byte & 0xc0 == 0x80 { continue }
      let needed = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
      return needed > back && byte < 0xf8 ? back : 0
    }
    return 0
  }

  static func isValid(_ bytes: ArraySlice<UInt8>) -> Bool { (try? UTF8Span(validating: bytes.span)) != nil }
}
