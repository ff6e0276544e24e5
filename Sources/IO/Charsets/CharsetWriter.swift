internal import Glibc

/// Turns text into the bytes of a charset other than Unicode's, as browsers do for a URL's query: a character that the
/// charset lacks is replaced.
///
/// Guarded by: its creator's thread, which may wait for the disk while the C library loads a table.
package final class CharsetWriter {
  private let letters: [UInt16]
  /// Owned by this object, and closed with it.
  private let descriptor: iconv_t?

  /// Nil for UTF-8, UTF-16 and UTF-32, and where this system knows no such charset.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .letters(let letters): (self.letters, descriptor) = (letters, nil)
    case .pairs(let pairs):
      guard let descriptor = iconv_open(Self.name(of: pairs), "UTF-8"), descriptor != iconv_t(bitPattern: -1) else {
        return nil
      }
      (letters, self.descriptor) = ([], descriptor)
    }
  }

  deinit { if let descriptor { iconv_close(descriptor) } }

  /// - Parameter replacement: ASCII for a character that the charset lacks.
  package func bytes(of text: Substring, replacement: (Unicode.Scalar) -> String) -> [UInt8] {
    guard let descriptor else {
      return text.unicodeScalars.flatMap { scalar -> [UInt8] in
        if scalar.isASCII { return [UInt8(scalar.value)] }
        let index = scalar == "\u{fffd}" ? nil : letters.firstIndex { $0 == scalar.value }
        return index.map { [UInt8(0x80 + $0)] } ?? Array(replacement(scalar).utf8)
      }
    }
    var bytes: [UInt8] = []
    for scalar in text.unicodeScalars where !Self.convert(Array(scalar.utf8), by: descriptor, into: &bytes) {
      for byte in replacement(scalar).utf8 { Self.convert([byte], by: descriptor, into: &bytes) }
    }
    Self.convert([], by: descriptor, into: &bytes)
    return bytes
  }

  /// - Parameter utf8: one character, or none to return to the initial state, as ISO-2022-JP must at its end.
  @discardableResult
  private static func convert(_ utf8: [UInt8], by descriptor: iconv_t, into bytes: inout [UInt8]) -> Bool {
    var input = utf8.map { CChar(bitPattern: $0) }
    return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16) { output in
      var (to, inputLeft, outputLeft) = (output.baseAddress, input.count, output.count)
      let result = input.withUnsafeMutableBufferPointer { input in
        var from = input.isEmpty ? nil : input.baseAddress
        return iconv(descriptor, &from, &inputLeft, &to, &outputLeft)
      }
      bytes += output.prefix(output.count - outputLeft).map { UInt8(bitPattern: $0) }
      return result != -1
    }
  }

  /// The variants that agree with `PairTable`.
  private static func name(of charset: PairCharset) -> String {
    switch charset {
    case .gb18030: "GB18030"
    case .big5: "CP950"
    case .korean: "UHC"
    case .shiftJIS: "CP932"
    case .japaneseEUC: "EUC-JP-MS"
    case .japaneseMail: "ISO-2022-JP"
    }
  }
}
