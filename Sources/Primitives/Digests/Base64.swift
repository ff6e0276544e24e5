import COpenSSL

/// The standard alphabet with padding. RFC 4648, section 4.
package enum Base64 {
  /// OpenSSL counts in 32 bits. A multiple of both 3 and 4, so that no piece but the last is padded.
  private static let pieceBytes = 12 << 16

  package static func encode(_ bytes: [UInt8]) -> String {
    // OpenSSL appends a NUL.
    String(unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4 + 1) { text in
      bytes.withUnsafeBufferPointer { convert($0, into: text, by: EVP_EncodeBlock) ?? 0 }
    }
  }

  /// Nil unless the text is exactly what `encode` produces: no whitespace, no missing padding, no stray bits.
  package static func decode(_ text: some StringProtocol) -> [UInt8]? {
    let characters = Array(text.utf8)
    guard characters.count % 4 == 0 else { return nil }
    let padding = characters.suffix(2).count { $0 == UInt8(ascii: "=") }
    var bytes = [UInt8](repeating: 0, count: characters.count / 4 * 3)
    let count = bytes.withUnsafeMutableBufferPointer { bytes in
      characters.withUnsafeBufferPointer { convert($0, into: bytes, by: EVP_DecodeBlock) }
    }
    guard count != nil else { return nil }
    bytes.removeLast(padding)
    // OpenSSL is more lenient, and by how much depends on its version.
    return Array(encode(bytes).utf8) == characters ? bytes : nil
  }

  /// - Returns: the number of bytes written, or nil if `block` rejects the input.
  private static func convert(
    _ input: UnsafeBufferPointer<UInt8>, into output: UnsafeMutableBufferPointer<UInt8>,
    by block: (UnsafeMutablePointer<UInt8>?, UnsafePointer<UInt8>?, Int32) -> Int32
  ) -> Int? {
    guard let source = input.baseAddress, let destination = output.baseAddress else { return 0 }
    var written = 0
    for start in stride(from: 0, to: input.count, by: pieceBytes) {
      let count = block(destination + written, source + start, Int32(min(pieceBytes, input.count - start)))
      guard count >= 0 else { return nil }
      written += Int(count)
    }
    return written
  }
}
