/// memberlist's framing of an AES-GCM encrypted message: a version byte, a 12-byte nonce, the ciphertext and a 16-byte
/// tag. This type handles only the framing; the caller encrypts and decrypts.
///
/// A datagram holds one such frame. On a stream, the frame follows a 5-byte header: the type byte 0x0A and the 4-byte
/// frame length. The additional authenticated data is the cluster's label (see `LabelHeader`), preceded on a stream by
/// the 5-byte header.
package enum EncryptionFrame {
  package static let nonceBytes = 12
  package static let tagBytes = 16
  package static let versionBytes = 1
  /// The number of bytes that a version 1 frame adds to a message. Only version 1 is sent.
  package static let overheadBytes = versionBytes + nonceBytes + tagBytes
  /// The frame version that pads the plaintext to a multiple of 16 bytes (PKCS#7).
  package static let paddedVersion: UInt8 = 0
  /// The frame version without padding.
  package static let unpaddedVersion: UInt8 = 1
  package static let streamHeaderBytes = 5

  /// Returns the version of a frame and its parts as ranges of `bytes`. Throws if the version is above 1 or the frame
  /// is too short.
  package static func split(
    _ bytes: ArraySlice<UInt8>
  ) throws(WireError) -> (version: UInt8, nonce: Range<Int>, ciphertext: Range<Int>, tag: Range<Int>) {
    guard let version = bytes.first else { throw WireError(.empty, at: 0) }
    guard version <= unpaddedVersion else { throw WireError(.unknownEncryptionVersion(version), at: 0) }
    guard bytes.count >= overheadBytes else { throw WireError(.truncated, at: bytes.count) }
    let nonce = bytes.startIndex + versionBytes
    let ciphertext = nonce + nonceBytes
    let tag = bytes.endIndex - tagBytes
    return (version, nonce..<ciphertext, ciphertext..<tag, tag..<bytes.endIndex)
  }

  /// Returns the header that precedes a version 1 frame on a stream, given that the frame holds `messageBytes` of
  /// plaintext. The header consists of the type byte and the big-endian frame length.
  package static func streamHeader(messageBytes: Int) -> [UInt8] {
    let length = UInt32(messageBytes + overheadBytes)
    return [MessageType.encrypt.rawValue] + (0..<4).map { UInt8(truncatingIfNeeded: length >> (24 - 8 * UInt32($0))) }
  }

  /// Validates and removes the padding of a decrypted version 0 message. Returns a version 1 message unchanged.
  package static func unpad(_ plaintext: [UInt8], version: UInt8) throws(WireError) -> [UInt8] {
    guard version == paddedVersion else { return plaintext }
    guard let count = plaintext.last, 1...16 ~= count, plaintext.count.isMultiple(of: 16),
      plaintext.suffix(Int(count)).allSatisfy({ $0 == count })
    else { throw WireError(.badPadding, at: plaintext.count) }
    return Array(plaintext.dropLast(Int(count)))
  }
}
