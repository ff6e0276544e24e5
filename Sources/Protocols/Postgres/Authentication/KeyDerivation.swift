import COpenSSL

/// The slow step of SCRAM, which the shell runs off the event loop.
package struct KeyDerivation: Sendable, Equatable {
  let password: [UInt8]
  let salt: [UInt8]
  let iterations: Int

  /// PBKDF2 with HMAC-SHA-256.
  package func run() -> [UInt8] {
    var key = [UInt8](repeating: 0, count: 32)
    let status = PKCS5_PBKDF2_HMAC(
      password.map { CChar(truncatingIfNeeded: $0) }, Int32(password.count), salt, Int32(salt.count),
      Int32(iterations), EVP_sha256(), Int32(key.count), &key)
    // OpenSSL in FIPS mode refuses a short salt; the exchange then fails for want of a key.
    return status == 1 ? key : []
  }
}
