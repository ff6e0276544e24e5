import COpenSSL

/// The inputs for deriving SCRAM's salted password (RFC 5802). The derivation is slow, so the I/O layer calls `run` off
/// the event loop.
package struct KeyDerivation: Sendable, Equatable {
  let password: [UInt8]
  let salt: [UInt8]
  let iterations: Int

  /// Runs PBKDF2 with HMAC-SHA-256 and returns the key, or an empty array on failure.
  package func run() -> [UInt8] {
    var key = [UInt8](repeating: 0, count: 32)
    let status = PKCS5_PBKDF2_HMAC(
      password.map { CChar(truncatingIfNeeded: $0) }, Int32(password.count), salt, Int32(salt.count),
      Int32(iterations), EVP_sha256(), Int32(key.count), &key)
    // The call can fail: OpenSSL in FIPS mode rejects a short salt. `Authenticator` reports an empty key as an
    // authentication error.
    return status == 1 ? key : []
  }
}
