import Digests
import Flags
import Loop

/// What proves to a callback's receiver that the coordinator sent it.
package struct CallbackSecret: Sendable, Equatable {
  private static let fileBytes = 4 << 10

  private let bytes: [UInt8]

  /// Nil for an empty one, which proves nothing.
  init?(_ bytes: [UInt8]) {
    guard !bytes.isEmpty else { return nil }
    self.bytes = bytes
  }

  /// The first line of a file, without its end.
  ///
  /// - Throws: a usage error, which never holds the secret.
  static func reading(file path: String, flag: String) throws(UsageError) -> CallbackSecret {
    func complaint(_ why: String) -> UsageError { UsageError(origin: "flag --\(flag)", reason: "\(path) \(why)") }
    let bytes: [UInt8]
    do { bytes = try File.contents(at: path, limit: fileBytes) } catch {
      throw complaint("cannot be read: \(error.systemMessage)")
    }
    var line = bytes.prefix { $0 != 0x0a }
    guard line.count < fileBytes else { throw complaint("has a first line of more than \(fileBytes - 1) bytes") }
    if line.last == 0x0d { line.removeLast() }
    guard let secret = CallbackSecret(Array(line)) else {
      throw complaint("has no secret on its first line; `openssl rand -hex 32` generates one")
    }
    return secret
  }

  /// `sha256=` and the HMAC-SHA-256 (RFC 2104) of the timestamp, a full stop and the body, in hex: what a receiver
  /// computes to compare. The timestamp is signed too, so that an old call cannot be sent again as a new one.
  func signature(timestamp: String, body: [UInt8]) -> String {
    let message = Array(timestamp.utf8) + [UInt8(ascii: ".")] + body
    return "sha256=" + Digest.hex(Digest.hmac(message, key: bytes))
  }
}
