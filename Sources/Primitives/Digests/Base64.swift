import COpenSSL

/// Base64 encoding and decoding with the standard alphabet and padding (RFC 4648, section 4).
package enum Base64 {
  /// The maximum input size per OpenSSL call; OpenSSL takes only 32-bit lengths. Base64 maps 3 bytes to 4 characters,
  /// so the size is a multiple of both 3 and 4. Every chunk but the last then holds whole groups, when encoding and
  /// when decoding.
  private static let chunkBytes = 12 << 16

  package static func encode(_ bytes: [UInt8]) -> String {
    // The extra byte is for the NUL that OpenSSL appends.
    String(unsafeUninitializedCapacity: (bytes.count + 2) / 3 * 4 + 1) { text in
      bytes.withUnsafeBufferPointer { convert($0, into: text, by: EVP_EncodeBlock) ?? 0 }
    }
  }

  /// Decodes strictly. Returns nil unless the text is exactly what `encode` produces: no whitespace, no missing padding
  /// and no nonzero trailing bits.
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
    // Re-encode to reject non-canonical input: OpenSSL accepts some, and how much depends on its version.
    return Array(encode(bytes).utf8) == characters ? bytes : nil
  }

  /// Passes `input` through the OpenSSL function `block` in chunks.
  ///
  /// - Returns: the number of bytes written, or nil if `block` rejects the input.
  private static func convert(
    _ input: UnsafeBufferPointer<UInt8>, into output: UnsafeMutableBufferPointer<UInt8>,
    by block: (UnsafeMutablePointer<UInt8>?, UnsafePointer<UInt8>?, Int32) -> Int32
  ) -> Int? {
    guard let source = input.baseAddress, let destination = output.baseAddress else { return 0 }
    var written = 0
    for start in stride(from: 0, to: input.count, by: chunkBytes) {
      let count = block(destination + written, source + start, Int32(min(chunkBytes, input.count - start)))
      guard count >= 0 else { return nil }
      written += Int(count)
    }
    return written
  }
}
