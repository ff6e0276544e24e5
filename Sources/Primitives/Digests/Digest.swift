import COpenSSL

/// An incremental SHA-256 hash, plus one-shot hash and HMAC functions, all backed by OpenSSL.
package final class Digest {
  /// The SHA-256 implementation, fetched once because OpenSSL otherwise looks it up under a lock for every hash.
  /// Guarded by: immutability. It is never freed.
  private nonisolated(unsafe) static let algorithm = EVP_MD_fetch(nil, "SHA256", nil)

  private let context = EVP_MD_CTX_new()

  package init() { precondition(EVP_DigestInit_ex(context, Self.algorithm, nil) == 1, "OpenSSL has no SHA-256") }

  deinit { EVP_MD_CTX_free(context) }

  package func update(_ bytes: ArraySlice<UInt8>) {
    bytes.withUnsafeBytes { _ = EVP_DigestUpdate(context, $0.baseAddress, $0.count) }
  }

  /// Returns the digest in hexadecimal. Call it only once.
  package func finish() -> String {
    var digest = [UInt8](repeating: 0, count: 32)
    EVP_DigestFinal_ex(context, &digest, nil)
    return Self.hex(digest)
  }

  /// Returns the SHA-256 digest in hexadecimal.
  package static func sha256(_ bytes: [UInt8]) -> String { hex(rawSHA256(bytes)) }

  /// Returns a 128-bit identifier as 32 hexadecimal digits: the first half of the SHA-256 digest of `parts`, joined
  /// with NUL bytes.
  package static func identifier(_ parts: String...) -> String {
    String(decoding: sha256(Array(parts.joined(separator: "\0").utf8)).utf8.prefix(32), as: UTF8.self)
  }

  /// Returns the MD5 digest, or nil if OpenSSL is restricted to FIPS algorithms.
  package static func md5(_ bytes: [UInt8]) -> [UInt8]? { hash(bytes, EVP_md5()) }

  /// Returns the SHA-1 digest. Use it only where a protocol requires it; SHA-1 is not secure.
  package static func sha1(_ bytes: [UInt8]) -> [UInt8] {
    guard let digest = hash(bytes, EVP_sha1()) else { preconditionFailure("OpenSSL has no SHA-1") }
    return digest
  }

  package static func rawSHA256(_ bytes: [UInt8]) -> [UInt8] {
    guard let digest = hash(bytes, algorithm) else { preconditionFailure("OpenSSL has no SHA-256") }
    return digest
  }

  private static func hash(_ bytes: [UInt8], _ algorithm: OpaquePointer?) -> [UInt8]? {
    var digest = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    guard EVP_Digest(bytes, bytes.count, &digest, &count, algorithm, nil) == 1 else { return nil }
    digest.removeLast(digest.count - Int(count))
    return digest
  }

  package static func hmac(_ message: String, key: [UInt8]) -> [UInt8] { hmac(Array(message.utf8), key: key) }

  /// Returns the HMAC-SHA256 of `bytes`.
  package static func hmac(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: 32)
    let result = HMAC(algorithm, key, Int32(key.count), bytes, bytes.count, &digest, nil)
    precondition(result != nil, "OpenSSL has no HMAC")
    return digest
  }

  package static func hex(_ bytes: [UInt8]) -> String {
    func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10) }
    return String(unsafeUninitializedCapacity: bytes.count * 2) { text in
      for (index, byte) in bytes.enumerated() {
        text[2 * index] = digit(byte >> 4)
        text[2 * index + 1] = digit(byte & 15)
      }
      return bytes.count * 2
    }
  }
}
