internal import Glibc
internal import Loop

/// A table from lead and trail byte to code point for a multi-byte encoding, built from the C library's `iconv` on
/// first use.
///
/// `iconv` is used only to enumerate all byte pairs, never to decode a body, because its handling of invalid bytes,
/// chunk boundaries and the end of input varies between encodings and library versions.
package struct DoubleByteTable: Sendable {
  private static let trails = 0x40...0xfe
  private static let leads = 0x81...0xfe
  /// The code point for each byte pair, or 0 if it is unmapped. A code point takes 21 bits. If a pair maps to two code
  /// points (a letter and a combining mark), the second is stored in the remaining high bits.
  private let characters: [UInt32]

  /// Returns the entry of `characters` for a byte pair, or 0 if either byte is out of range.
  func character(_ lead: UInt8, _ trail: UInt8) -> UInt32 {
    let index = (Int(lead) - Self.leads.lowerBound) * Self.trails.count + Int(trail) - Self.trails.lowerBound
    return lead < 0x81 || lead == 0xff || trail < 0x40 || trail == 0xff ? 0 : characters[index]
  }

  /// Builds the table for the `iconv` encoding `charset`. Returns nil if the C library lacks it: small container images
  /// omit Debian's `libc-gconv-modules-extra` and Fedora's `glibc-gconv-extra`.
  ///
  /// - Parameters:
  ///   - prefix: A byte that precedes each pair.
  ///   - symbols: The name of a second `iconv` encoding that is tried first for the lead bytes 0xA1 to 0xA3, which hold
  ///     Big5's punctuation and symbols.
  private init?(_ charset: String, prefix: UInt8? = nil, symbols: String? = nil) {
    guard let decoder = IconvDecoder(charset) else { return nil }
    let symbolDecoder = symbols.flatMap { IconvDecoder($0) }
    var characters: [UInt32] = []
    characters.reserveCapacity(Self.leads.count * Self.trails.count)
    for lead in Self.leads {
      for trail in Self.trails {
        var sequence = UInt32(lead) | UInt32(trail) << 8
        if let prefix { sequence = sequence << 8 | UInt32(prefix) }
        var character: UInt32 = 0
        if let symbolDecoder, (0xa1...0xa3).contains(lead) { character = symbolDecoder.character(sequence, count: 2) }
        if character == 0 { character = decoder.character(sequence, count: prefix == nil ? 2 : 3) }
        // gb18030 has a second ideographic space (U+3000), which the C library maps to the private use code point
        // U+E5E5.
        characters.append(character == 0xe5e5 ? 0x3000 : character)
      }
    }
    self.characters = characters
  }

  // Each table is built once, on first access. That takes a few milliseconds, during which other threads that need it
  // block.
  private static let gb18030 = DoubleByteTable("GB18030")
  // Big5 includes the Hong Kong supplement (HKSCS), but maps symbols as Windows does.
  private static let big5 = DoubleByteTable("BIG5-HKSCS", symbols: "CP950")
  private static let korean = DoubleByteTable("UHC")
  private static let japanese = DoubleByteTable("CP932")
  /// The table for JIS X 0212, which EUC-JP encodes as three bytes with the prefix 0x8F.
  static let jis0212 = DoubleByteTable("EUC-JP", prefix: 0x8f)

  /// Returns the table for `charset`, building it on first use, or nil if the C library lacks the encoding. The
  /// Japanese encodings share the Shift_JIS table; `CharsetReader` converts their byte pairs to those of Shift_JIS.
  static func of(_ charset: MultiByteCharset) -> DoubleByteTable? {
    switch charset {
    case .gb18030: gb18030
    case .big5: big5
    case .eucKR: korean
    case .shiftJIS, .eucJP, .iso2022JP: japanese
    }
  }

  private static let loaded = Lock<Set<MultiByteCharset>>([])

  /// Returns whether `load` has loaded the tables for `charset`, so that `of` does not block.
  package static func isLoaded(_ charset: MultiByteCharset) -> Bool { loaded.withLock { $0.contains(charset) } }

  /// Loads all tables for `charset`. Call this only on a thread that may block on disk I/O.
  package static func load(_ charset: MultiByteCharset) {
    _ = of(charset)
    switch charset {
    case .gb18030: _ = gb18030FourByte
    case .eucJP: _ = jis0212
    case .big5, .eucKR, .shiftJIS, .iso2022JP: break
    }
    loaded.withLock { _ = $0.insert(charset) }
  }

  /// The code points of the four-byte gb18030 sequences, in order from 0x81308130. They cover the part of the Basic
  /// Multilingual Plane that has no shorter sequence.
  static let gb18030FourByte: [UInt16] = {
    guard let decoder = IconvDecoder("GB18030") else { return [] }
    // There are 39,420 such sequences. Their bytes are the digits of the index with the radixes 126, 10, 126 and 10,
    // counted from 0x81, 0x30, 0x81 and 0x30.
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
        // Flush any character that `iconv` is holding back to combine with the next one, and reset its state.
        iconv(descriptor, nil, nil, &to, &outputLeft)
        return result != -1
      }
    }
    return didConvert && inputLeft == 0 ? output.0 | output.1 << 21 : 0
  }
}
