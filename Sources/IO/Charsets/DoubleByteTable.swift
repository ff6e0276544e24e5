internal import Glibc
internal import Loop

/// A table that maps the byte pairs (lead byte and trail byte) of a multi-byte encoding to code points. It is built on
/// first use by passing every possible pair to the C library's `iconv`.
///
/// Text is decoded with this table rather than with `iconv` itself, because the way `iconv` handles invalid bytes,
/// chunk boundaries and the end of input varies between encodings and library versions.
package struct DoubleByteTable: Sendable {
  private static let trails = 0x40...0xfe
  private static let leads = 0x81...0xfe
  /// The code point for each byte pair, or 0 if the pair is unmapped. The code point is in the low 21 bits. If a pair
  /// maps to two code points (a letter and a combining mark), the second is stored from bit 21 upward.
  private let characters: [UInt32]

  /// Returns the entry of `characters` for a byte pair, or 0 if either byte is out of range.
  func character(_ lead: UInt8, _ trail: UInt8) -> UInt32 {
    let index = (Int(lead) - Self.leads.lowerBound) * Self.trails.count + Int(trail) - Self.trails.lowerBound
    return lead < 0x81 || lead == 0xff || trail < 0x40 || trail == 0xff ? 0 : characters[index]
  }

  /// Builds the table for the `iconv` encoding `charset`. Returns nil if the C library lacks that encoding. This
  /// happens in small container images, which omit the package `libc-gconv-modules-extra` (Debian) or
  /// `glibc-gconv-extra` (Fedora).
  ///
  /// - Parameters:
  ///   - prefix: A byte to put before each pair, for a table of three-byte sequences that all start with that byte.
  ///   - symbolCharset: The name of an `iconv` encoding to try before `charset` for the lead bytes 0xA1 to 0xA3. In
  ///     Big5, those lead bytes hold punctuation and symbols.
  private init?(_ charset: String, prefix: UInt8? = nil, symbolCharset: String? = nil) {
    guard let decoder = IconvDecoder(charset) else { return nil }
    let symbolDecoder = symbolCharset.flatMap { IconvDecoder($0) }
    var characters: [UInt32] = []
    characters.reserveCapacity(Self.leads.count * Self.trails.count)
    for lead in Self.leads {
      for trail in Self.trails {
        var sequence = UInt32(lead) | UInt32(trail) << 8
        if let prefix { sequence = sequence << 8 | UInt32(prefix) }
        var character: UInt32 = 0
        if let symbolDecoder, (0xa1...0xa3).contains(lead) { character = symbolDecoder.character(sequence, count: 2) }
        if character == 0 { character = decoder.character(sequence, count: prefix == nil ? 2 : 3) }
        // gb18030 has two byte pairs for the ideographic space (U+3000). The C library maps one of them to the private
        // use code point U+E5E5, so correct that mapping.
        characters.append(character == 0xe5e5 ? 0x3000 : character)
      }
    }
    self.characters = characters
  }

  // Each table is built once, on first access. That takes a few milliseconds, during which other threads that need it
  // block.
  private static let gb18030 = DoubleByteTable("GB18030")
  // The Big5 table includes the Hong Kong supplement (HKSCS). Its symbols come from Windows code page 950.
  private static let big5 = DoubleByteTable("BIG5-HKSCS", symbolCharset: "CP950")
  private static let korean = DoubleByteTable("UHC")
  private static let japanese = DoubleByteTable("CP932")
  /// The table for JIS X 0212, which EUC-JP encodes as three bytes with the prefix 0x8F.
  static let jis0212 = DoubleByteTable("EUC-JP", prefix: 0x8f)

  /// Returns the table for `charset`, building it on first use, or nil if the C library lacks the encoding. EUC-JP and
  /// ISO-2022-JP get the Shift_JIS table, so `CharsetReader` converts their byte pairs to Shift_JIS before a lookup.
  static func of(_ charset: MultiByteCharset) -> DoubleByteTable? {
    switch charset {
    case .gb18030: gb18030
    case .big5: big5
    case .eucKR: korean
    case .shiftJIS, .eucJP, .iso2022JP: japanese
    }
  }

  private static let loaded = Lock<Set<MultiByteCharset>>([])

  /// Returns whether `load` has finished for `charset`. If so, `of` returns without blocking.
  package static func isLoaded(_ charset: MultiByteCharset) -> Bool { loaded.withLock { $0.contains(charset) } }

  /// Builds all tables that `charset` needs. `iconv` may read its conversion modules from disk, so call this only on a
  /// thread that is allowed to block.
  package static func load(_ charset: MultiByteCharset) {
    _ = of(charset)
    switch charset {
    case .gb18030: _ = gb18030FourByte
    case .eucJP: _ = jis0212
    case .big5, .eucKR, .shiftJIS, .iso2022JP: break
    }
    loaded.withLock { _ = $0.insert(charset) }
  }

  /// The code points of the first 39,420 four-byte gb18030 sequences, in order, starting with the bytes 81 30 81 30.
  /// These sequences encode the characters of the Basic Multilingual Plane that have no shorter sequence. The array is
  /// empty if the C library lacks gb18030.
  static let gb18030FourByte: [UInt16] = {
    guard let decoder = IconvDecoder("GB18030") else { return [] }
    // Write the array index as four digits with the radixes 126, 10, 126 and 10. Adding 0x81, 0x30, 0x81 and 0x30 to
    // those digits gives the four bytes of the sequence.
    return (0..<39_420).map { (number: UInt32) in
      let leads = 0x81 + number / 12_600 | (0x30 + number / 1_260 % 10) << 8
      let trails = 0x81 + number / 10 % 126 | (0x30 + number % 10) << 8
      return UInt16(truncatingIfNeeded: decoder.character(leads | trails << 16, count: 4))
    }
  }()
}

/// A wrapper around `iconv` that decodes one byte sequence at a time.
private final class IconvDecoder {
  /// The `iconv` descriptor. This object owns it and closes it in `deinit`.
  private let descriptor: iconv_t

  init?(_ charset: String) {
    guard let descriptor = iconv_open("WCHAR_T", charset), descriptor != iconv_t(bitPattern: -1) else { return nil }
    self.descriptor = descriptor
  }

  deinit { iconv_close(descriptor) }

  /// Returns the code point for a sequence of `count` bytes, or 0 if it is unmapped. A second code point, if any, is
  /// stored from bit 21 upward.
  ///
  /// - Parameter sequence: Up to four bytes, with the first in the least significant position.
  func character(_ sequence: UInt32, count: Int) -> UInt32 {
    var input = sequence.littleEndian
    var output = (UInt32(0), UInt32(0), UInt32(0), UInt32(0))
    var inputLeft = count
    var outputLeft = 16
    let didConvert = withUnsafeMutableBytes(of: &input) { input in
      withUnsafeMutableBytes(of: &output) { output in
        var from = input.bindMemory(to: CChar.self).baseAddress
        var to = output.bindMemory(to: CChar.self).baseAddress
        let result = iconv(descriptor, &from, &inputLeft, &to, &outputLeft)
        // `iconv` may hold a character back in case the next one combines with it. Flush that character and reset the
        // conversion state.
        iconv(descriptor, nil, nil, &to, &outputLeft)
        return result != -1
      }
    }
    return didConvert && inputLeft == 0 ? output.0 | output.1 << 21 : 0
  }
}
