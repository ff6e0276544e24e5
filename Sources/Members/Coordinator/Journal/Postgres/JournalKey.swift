import Clockwork
import Digests
import Flags
import Gossip
import HTTP
import Loop

/// Encrypts secrets in the database with AES-256-GCM. The ciphertext is bound to its batch.
struct JournalKey: Sendable {
  private static let minKeyFileBytes = 32
  private static let nonceBytes = 12

  private let bytes: [UInt8]

  init(material: [UInt8]) { bytes = Digest.rawSHA256(material) }

  /// - Throws: a usage error, whose text never contains the key.
  init(file path: String, flag: String) throws(UsageError) {
    var material: [UInt8]
    do { material = try File.contents(at: path, limit: 4 << 10) } catch {
      throw UsageError(origin: "flag --\(flag)", reason: "\(path) cannot be read: \(error.reason)")
    }
    let size = material.count
    // An editor or a secret store may add or strip a line break.
    while material.last == 0x0a || material.last == 0x0d { material.removeLast() }
    guard size >= Self.minKeyFileBytes, !material.isEmpty else {
      throw UsageError(
        origin: "flag --\(flag)",
        reason: "\(path) has fewer than \(Self.minKeyFileBytes) bytes; `openssl rand -base64 32 > FILE` creates a key")
    }
    self.init(material: material)
  }

  /// A fingerprint that distinguishes keys without revealing them.
  var id: String { Base64.encode(Array(Digest.rawSHA256(bytes).prefix(9))) }

  /// Returns the nonce, the ciphertext and the tag, concatenated.
  func encrypt(_ plain: [UInt8], for batch: UUIDv7) -> [UInt8] {
    let nonce = (0..<Self.nonceBytes).map { _ in UInt8.random(in: .min ... .max) }
    return nonce + AESGCM.seal(plain, key: bytes, nonce: nonce[...], associated: Array(batch.text.utf8))
  }

  /// Returns nil if the data was encrypted with another key or for another batch.
  func decrypt(_ encrypted: ArraySlice<UInt8>, for batch: UUIDv7) -> [UInt8]? {
    guard encrypted.count >= Self.nonceBytes else { return nil }
    return AESGCM.open(
      encrypted.dropFirst(Self.nonceBytes), key: bytes, nonce: encrypted.prefix(Self.nonceBytes),
      associated: Array(batch.text.utf8))
  }
}
