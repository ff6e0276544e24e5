import COpenSSL

/// The hash functions of password authentication.
enum Digest {
  static let sha256Bytes = 32

  static func sha256(_ bytes: [UInt8]) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: sha256Bytes)
    precondition(EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha256(), nil) == 1, "OpenSSL lacks SHA-256")
    return digest
  }

  static func hmacSHA256(key: [UInt8], _ text: String) -> [UInt8] {
    var digest = [UInt8](repeating: 0, count: sha256Bytes)
    let isDone = HMAC(EVP_sha256(), key, Int32(key.count), text, text.utf8.count, &digest, nil) != nil
    precondition(isDone, "OpenSSL lacks HMAC-SHA-256")
    return digest
  }

  /// In lowercase hexadecimal. Nil where OpenSSL forbids MD5, as in FIPS mode.
  static func md5Hex(_ bytes: [UInt8]) -> [UInt8]? {
    var digest = [UInt8](repeating: 0, count: 16)
    guard EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 else { return nil }
    return digest.flatMap { String(0x100 + Int($0), radix: 16).utf8.dropFirst() }
  }
}

/// The slow step of SCRAM, which the shell runs off the event loop.
package struct KeyDerivation: Sendable, Equatable {
  let password: [UInt8]
  let salt: [UInt8]
  let iterations: Int

  /// PBKDF2 with HMAC-SHA-256.
  package func run() -> [UInt8] {
    var key = [UInt8](repeating: 0, count: Digest.sha256Bytes)
    let status = PKCS5_PBKDF2_HMAC(
      password.map { CChar(truncatingIfNeeded: $0) }, Int32(password.count), salt, Int32(salt.count),
      Int32(iterations), EVP_sha256(), Int32(Digest.sha256Bytes), &key)
    // OpenSSL in FIPS mode refuses a short salt; the exchange then fails for want of a key.
    return status == 1 ? key : []
  }
}
