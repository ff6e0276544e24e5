internal import Glibc

/// An encoder from text to a legacy (non-Unicode) encoding. Characters that the encoding cannot represent are replaced
/// with text that the caller supplies. Browsers make such a replacement when they encode a URL's query.
///
/// Use an instance only on the thread that creates it. That thread must be allowed to block, because `iconv_open` may
/// load a conversion table from disk.
package final class CharsetWriter {
  /// The code points of the bytes 0x80 to 0xFF in a single-byte encoding. Empty for a multi-byte encoding.
  private let codePoints: [UInt16]
  /// The `iconv` descriptor for a multi-byte encoding. This object owns it and closes it in `deinit`.
  private let descriptor: iconv_t?

  /// Creates an encoder. Returns nil for UTF-8, UTF-16 and UTF-32, and if the C library does not support the encoding.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .singleByte(let codePoints):
      self.codePoints = codePoints
      descriptor = nil
    case .multiByte(let multiByte):
      guard let descriptor = iconv_open(Self.name(of: multiByte), "UTF-8"), descriptor != iconv_t(bitPattern: -1) else {
        return nil
      }
      codePoints = []
      self.descriptor = descriptor
    }
  }

  deinit { if let descriptor { iconv_close(descriptor) } }

  /// Encodes `text`.
  ///
  /// - Parameter replacement: Returns the ASCII text to substitute for a character that the encoding cannot represent.
  package func bytes(of text: Substring, replacement: (Unicode.Scalar) -> String) -> [UInt8] {
    guard let descriptor else {
      return text.unicodeScalars.flatMap { scalar -> [UInt8] in
        if scalar.isASCII { return [UInt8(scalar.value)] }
        // In `codePoints`, U+FFFD marks an unmapped byte. Searching for a U+FFFD from `text` would wrongly find such a
        // byte.
        let index = scalar == "\u{fffd}" ? nil : codePoints.firstIndex { $0 == scalar.value }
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

  /// Appends the encoded form of one character to `bytes`, and returns whether `iconv` succeeded.
  ///
  /// - Parameter utf8: The UTF-8 bytes of the character. An empty array instead appends the sequence that restores the
  ///   initial shift state. ISO-2022-JP text must end in that state.
  @discardableResult
  private static func convert(_ utf8: [UInt8], by descriptor: iconv_t, into bytes: inout [UInt8]) -> Bool {
    var input = utf8.map { CChar(bitPattern: $0) }
    return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16) { output in
      var to = output.baseAddress
      var inputLeft = input.count
      var outputLeft = output.count
      let result = input.withUnsafeMutableBufferPointer { input in
        var from = input.isEmpty ? nil : input.baseAddress
        return iconv(descriptor, &from, &inputLeft, &to, &outputLeft)
      }
      bytes += output.prefix(output.count - outputLeft).map { UInt8(bitPattern: $0) }
      return result != -1
    }
  }

  /// Returns the `iconv` name for `charset`. `iconv` has several variants of these encodings. The variant chosen here
  /// is the one whose mappings agree with the decoding tables in `DoubleByteTable`.
  private static func name(of charset: MultiByteCharset) -> String {
    switch charset {
    case .gb18030: "GB18030"
    case .big5: "CP950"
    case .eucKR: "UHC"
    case .shiftJIS: "CP932"
    case .eucJP: "EUC-JP-MS"
    case .iso2022JP: "ISO-2022-JP"
    }
  }
}
