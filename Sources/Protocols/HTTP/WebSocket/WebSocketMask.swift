/// WebSocket payload masking (RFC 6455, section 5.3): payload byte `i` is XORed with key byte `i % 4`. The same
/// operation unmasks.
enum WebSocketMask {
  /// Masks or unmasks `bytes[start...]` in place, eight bytes at a time. Does nothing if `key` is nil.
  ///
  /// - Parameters:
  ///   - key: the masking key, with key byte 0 as its most significant byte.
  ///   - payloadStart: the offset in `bytes` of the frame's first payload byte. It is less than `start` if an earlier
  ///     call handled the first part of the payload.
  static func apply(_ key: UInt32?, to bytes: inout [UInt8], from start: Int, payloadStart: Int) {
    guard let key, key != 0 else { return }
    // The key is rotated so that its first byte is the one that applies at `start`, then repeated to fill a word.
    let rotation = UInt32((start - payloadStart) & 3) * 8
    let first = key << rotation | key >> ((32 - rotation) & 31)
    let word = UInt64(first) << 32 | UInt64(first)
    bytes.withUnsafeMutableBytes { buffer in
      var offset = start
      while offset &+ 8 <= buffer.count {
        let plain = buffer.loadUnaligned(fromByteOffset: offset, as: UInt64.self) ^ word.bigEndian
        buffer.storeBytes(of: plain, toByteOffset: offset, as: UInt64.self)
        offset &+= 8
      }
      var rest = word
      while offset < buffer.count {
        rest = rest << 8 | rest >> 56
        buffer[offset] ^= UInt8(truncatingIfNeeded: rest)
        offset &+= 1
      }
    }
  }
}
