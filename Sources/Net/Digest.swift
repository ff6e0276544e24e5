import COpenSSL

/// A running SHA-256, and OpenSSL's one-shot hashes.
package final class Digest {
  /// Fetched once, because OpenSSL otherwise looks the algorithm up under a lock for every hash.
  /// Guarded by: nothing changes it, and it is never freed.
  private nonisolated(unsafe) static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

  private let context = EVP_MD_CTX_new()

  package init() { precondition(EVP_DigestInit_ex(context, Self.algorithm, nil) == 1, "OpenSSL has no SHA-256") }

  deinit { EVP_MD_CTX_free(context) }

  package func update(_ bytes: ArraySlice<UInt8>) {
    bytes.withUnsafeBytes { _ = EVP_DigestUpdate(context, $0.baseAddress, $0.count) }
  }

  /// Call it once.
  package func finish() -> String {
    var digest = [UInt8](repeating: 0, count: 32)
    EVP_DigestFinal_ex(context, &digest, nil)
    return Self.hex(digest)
  }

  /// In hexadecimal.
  package static func sha256(_ bytes: [UInt8]) -> String {
    let digest = Digest()
    digest.update(bytes[...])
    return digest.finish()
  }

  /// A 128-bit name for a list of texts, in hexadecimal.
  package static func identifier(_ parts: String...) -> String {
    String(decoding: sha256(Array(parts.joined(separator: "\0").utf8)).utf8.prefix(32), as: UTF8.self)
  }

  /// Nil where OpenSSL is restricted to FIPS algorithms.
  package static func md5(_ bytes: [UInt8]) -> [UInt8]? {
    var digest = [UInt8](repeating: 0, count: 16)
    return EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 ? digest : nil
  }

  package static func hmac(_ message: String, key: [UInt8]) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: 32)
    let bytes = Array(message.utf8)
    let result = HMAC(algorithm, key, Int32(key.count), bytes, bytes.count, &digest, nil)
    precondition(result != nil, "OpenSSL has no HMAC")
    return digest
  }

  package static func hex(_ bytes: [UInt8]) -> String {
    func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10) }
    return String(unsafeUninitializedCapacity: bytes.count * 2) { text in
      for (index, byte) in bytes.enumerated() {
        (text[2 * index], text[2 * index + 1]) = (digit(byte >> 4), digit(byte & 15))
      }
      return bytes.count * 2
    }
  }
}
