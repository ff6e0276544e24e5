import COpenSSL
import Glibc
import Synchronization

/// Certificates whose chain was checked a moment ago and is not checked again: that is a quarter of what a client does
/// for a new connection. Their names and their time are looked at each time.
///
/// Guarded by: its lock.
final class VerifiedChains: Sendable {
  /// What an authority vouched for so long ago still holds.
  private static let seconds = 600
  private static let most = 4096

  /// When each was checked, in seconds of the monotonic clock, by the digest of all that the server showed.
  private let checkedAt = Mutex<[[UInt8]: Int]>([:])

  /// Whether the chain proves something; `check` does the work where it has to be done.
  func holds(_ shown: OpaquePointer?, check: () -> Bool) -> Bool {
    guard let digest = Self.digest(of: shown) else { return check() }
    let now = Self.now
    if let moment = checkedAt.withLock({ $0[digest] }), now - moment < Self.seconds, Self.isInTime(shown) {
      return true
    }
    guard check() else { return false }
    checkedAt.withLock { known in
      if known.count >= Self.most { known = [:] }
      known[digest] = now
    }
    return true
  }

  /// - Parameter shown: what a handshake's check is about.
  private static func digest(of shown: OpaquePointer?) -> [UInt8]? {
    let chain = X509_STORE_CTX_get0_untrusted(shown)
    let count = shim_count_certificates(chain)
    guard count > 0, count <= 10 else { return nil }
    var digest: [UInt8] = []
    for index in 0..<count {
      let isRead = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Int(EVP_MAX_MD_SIZE)) { space in
        var length: UInt32 = 0
        guard X509_digest(shim_certificate(chain, index), EVP_sha256(), space.baseAddress, &length) == 1 else {
          return false
        }
        digest += space[..<Int(length)]
        return true
      }
      guard isRead else { return nil }
    }
    return digest
  }

  private static func isInTime(_ shown: OpaquePointer?) -> Bool {
    let certificate = X509_STORE_CTX_get0_cert(shown)
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0
      && X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0
  }

  private static var now: Int {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return time.tv_sec
  }
}
