import Digests
import Flags
import Loop

/// The HMAC key for signing callbacks (webhooks), so that a receiver can verify that the coordinator sent them.
package struct CallbackSecret: Sendable, Equatable {
  private static let maxFileBytes = 4 << 10

  private let bytes: [UInt8]

  /// Returns nil for an empty key, with which anyone could forge a signature.
  init?(_ bytes: [UInt8]) {
    guard !bytes.isEmpty else { return nil }
    self.bytes = bytes
  }

  /// Reads the secret from the first line of a file, without the line ending.
  ///
  /// - Throws: a usage error, which never contains the secret.
  static func reading(file path: String, flag: String) throws(UsageError) -> CallbackSecret {
    func usageError(_ reason: String) -> UsageError {
      UsageError(origin: "flag --\(flag)", reason: "\(path) \(reason)")
    }
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: maxFileBytes) } catch {
      throw usageError("cannot be read: \(error.systemMessage)")
    }
    var line = bytes.prefix { $0 != 0x0a }
    guard line.count < maxFileBytes else { throw usageError("has a first line of more than \(maxFileBytes - 1) bytes") }
    if line.last == 0x0d { line.removeLast() }
    guard let secret = CallbackSecret(Array(line)) else {
      throw usageError("has no secret on its first line; `openssl rand -hex 32` generates one")
    }
    return secret
  }

  /// Returns `sha256=` followed by the hex HMAC-SHA-256 (RFC 2104) of `timestamp.body`. The receiver computes the same
  /// value to verify the request. The timestamp is signed to prevent replay attacks.
  func signature(timestamp: String, body: [UInt8]) -> String {
    let message = Array(timestamp.utf8) + [UInt8(ascii: ".")] + body
    return "sha256=" + Digest.hex(Digest.hmac(message, key: bytes))
  }
}
