import COpenSSL
import Glibc
import Synchronization

/// A cache of recently verified certificate chains. Chain verification is a quarter of a TLS client's work for a new
/// connection. On a cache hit, `isValid` still checks the leaf certificate's validity period, and `TLSContext` still
/// checks its names.
///
/// Guarded by: its lock.
final class VerifiedChainCache: Sendable {
  /// The time for which a successful verification is cached, in seconds.
  private static let ttlSeconds = 600
  private static let maxEntries = 4096

  /// The time of each verification, in seconds of the monotonic clock, keyed by the digests of the presented chain.
  private let verifiedAt = Mutex<[[UInt8]: Int]>([:])

  /// Returns whether the chain that the peer presented is valid. On a cache miss, calls `verify` and caches a success.
  func isValid(_ storeContext: OpaquePointer?, verify: () -> Bool) -> Bool {
    guard let digest = Self.digest(of: storeContext) else { return verify() }
    let now = Self.now
    if let timestamp = verifiedAt.withLock({ $0[digest] }), now - timestamp < Self.ttlSeconds,
      Self.isWithinValidityPeriod(storeContext)
    {
      return true
    }
    guard verify() else { return false }
    verifiedAt.withLock { entries in
      if entries.count >= Self.maxEntries { entries = [:] }
      entries[digest] = now
    }
    return true
  }

  /// Returns the concatenated SHA-256 digests of the presented certificates, or nil if the chain cannot be cached.
  ///
  /// - Parameter storeContext: the handshake's `X509_STORE_CTX`.
  private static func digest(of storeContext: OpaquePointer?) -> [UInt8]? {
    let chain = X509_STORE_CTX_get0_untrusted(storeContext)
    let count = shim_count_certificates(chain)
    // A chain of more than 10 certificates is not cached, which bounds the size of a key.
    guard count > 0, count <= 10 else { return nil }
    var digest: [UInt8] = []
    for index in 0..<count {
      let isHashed = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(EVP_MAX_MD_SIZE)) { buffer in
        var length: UInt32 = 0
        guard X509_digest(shim_certificate(chain, index), EVP_sha256(), buffer.baseAddress, &length) == 1 else {
          return false
        }
        digest += buffer[..<Int(length)]
        return true
      }
      guard isHashed else { return nil }
    }
    return digest
  }

  private static func isWithinValidityPeriod(_ storeContext: OpaquePointer?) -> Bool {
    let certificate = X509_STORE_CTX_get0_cert(storeContext)
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0
      && X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0
  }

  private static var now: Int {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return time.tv_sec
  }
}
