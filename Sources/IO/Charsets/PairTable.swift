internal import Glibc
internal import Loop

/// What two bytes stand for, learned from the C library's `iconv` when the charset is first met.
///
/// `iconv` is only ever shown every possible pair, and never a body: what it does with wrong bytes, between two pieces
/// of a text and at its end differs from charset to charset and from version to version.
package struct PairTable: Sendable {
  private static let trails = 0x40...0xfe
  private static let leads = 0x81...0xfe
  /// Characters: 0 for none; a second one from bit 21 on.
  private let characters: [UInt32]

  func character(_ lead: UInt8, _ trail: UInt8) -> UInt32 {
    let place = (Int(lead) - Self.leads.lowerBound) * Self.trails.count + Int(trail) - Self.trails.lowerBound
    return lead < 0x81 || lead == 0xff || trail < 0x40 || trail == 0xff ? 0 : characters[place]
  }

  /// Nil where the C library has no such table: Debian's `libc-gconv-modules-extra` and Fedora's `glibc-gconv-extra`
  /// are left out of small images.
  ///
  /// - Parameters:
  ///   - prefix: a byte in front of each pair.
  ///   - symbols: another charset, for the leads up to 0xa3 where that knows them.
  private init?(_ charset: String, prefix: UInt8? = nil, symbols: String? = nil) {
    guard let known = CharacterSource(charset) else { return nil }
    let better = symbols.flatMap { CharacterSource($0) }
    var characters: [UInt32] = []
    characters.reserveCapacity(Self.leads.count * Self.trails.count)
    for lead in Self.leads {
      for trail in Self.trails {
        var sequence = UInt32(lead) | UInt32(trail) << 8
        if let prefix { sequence = sequence << 8 | UInt32(prefix) }
        var character: UInt32 = 0
        if let better, (0xa1...0xa3).contains(lead) { character = better.character(sequence, count: 2) }
        if character == 0 { character = known.character(sequence, count: prefix == nil ? 2 : 3) }
        // GB 18030 has a second wide blank, which the library keeps for private use.
        characters.append(character == 0xe5e5 ? 0x3000 : character)
      }
    }
    self.characters = characters
  }

  // Each is learned once, by whoever needs it first, while others wait for it: some milliseconds.
  private static let gb18030 = PairTable("GB18030")
  // With Hong Kong's characters, but the symbols as Windows has them.
  private static let big5 = PairTable("BIG5-HKSCS", symbols: "CP950")
  private static let korean = PairTable("UHC")
  private static let japanese = PairTable("CP932")
  /// JIS X 0212, which EUC-JP reaches with a third byte in front.
  static let japaneseSupplement = PairTable("EUC-JP", prefix: 0x8f)

  static func of(_ charset: PairCharset) -> PairTable? {
    switch charset {
    case .gb18030: gb18030
    case .big5: big5
    case .korean: korean
    case .shiftJIS, .japaneseEUC, .japaneseMail: japanese
    }
  }

  private static let learned = Lock<Set<PairCharset>>([])

  /// Whether `of` answers at once.
  package static func isLearned(_ charset: PairCharset) -> Bool { learned.withLock { $0.contains(charset) } }

  /// For a thread that may wait for the disk.
  package static func learn(_ charset: PairCharset) {
    _ = of(charset)
    switch charset {
    case .gb18030: _ = gb18030Rest
    case .japaneseEUC: _ = japaneseSupplement
    case .big5, .korean, .shiftJIS, .japaneseMail: break
    }
    learned.withLock { _ = $0.insert(charset) }
  }

  /// GB 18030's four bytes from 81308130 on, in their order, which stand for what is left of the first 65,536
  /// characters.
  static let gb18030Rest: [UInt16] = {
    guard let known = CharacterSource("GB18030") else { return [] }
    return (0..<39_420).map { (number: UInt32) in
      let leads = 0x81 + number / 12_600 | (0x30 + number / 1_260 % 10) << 8
      let trails = 0x81 + number / 10 % 126 | (0x30 + number % 10) << 8
      return UInt16(truncatingIfNeeded: known.character(leads | trails << 16, count: 4))
    }
  }()
}

/// One character at a time from the C library.
private final class CharacterSource {
  /// Owned by this object, and closed with it.
  private let descriptor: iconv_t

  init?(_ charset: String) {
    guard let descriptor = iconv_open("WCHAR_T", charset), descriptor != iconv_t(bitPattern: -1) else { return nil }
    self.descriptor = descriptor
  }

  deinit { iconv_close(descriptor) }

  /// 0 for none; a second one from bit 21 on.
  ///
  /// - Parameter sequence: up to four bytes, the first one lowest.
  func character(_ sequence: UInt32, count: Int) -> UInt32 {
    var (input, output) = (sequence.littleEndian, (UInt32(0), UInt32(0), UInt32(0), UInt32(0)))
    var (inputLeft, outputLeft) = (count, 16)
    let isRead = withUnsafeMutableBytes(of: &input) { input in
      withUnsafeMutableBytes(of: &output) { output in
        var from = input.bindMemory(to: CChar.self).baseAddress
        var to = output.bindMemory(to: CChar.self).baseAddress
        let result = iconv(descriptor, &from, &inputLeft, &to, &outputLeft)
        // What it has kept back to join it with a next one; and it forgets all of this one.
        iconv(descriptor, nil, nil, &to, &outputLeft)
        return result != -1
      }
    }
    return isRead && inputLeft == 0 ? output.0 | output.1 << 21 : 0
  }
}
