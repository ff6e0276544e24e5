import Batch
import Clockwork
import Digests
import Net

/// An idempotency key together with the client that sent it, so that clients can choose their keys independently.
struct ScopedKey: Hashable, Sendable {
  let text: String
  /// The name of the client's token or certificate. Nil if the coordinator does not require authentication, or if the
  /// key was stored by an older release that did not record owners.
  let owner: String?

  init(_ text: String, owner: String?) {
    self.text = text
    self.owner = owner
  }

  /// The same key without an owner. A stored key without an owner matches every client, because any of them may have
  /// sent it and a repeated request must not run twice.
  var unowned: ScopedKey { ScopedKey(text, owner: nil) }

  /// A lost key of which only the hash is known. No client's key contains a line break.
  init(standingFor hash: KeyEntry.Hash) { self.init("hash\n\(hash.high) \(hash.low)", owner: nil) }

  /// Key logs store this hash, so its input must not change. The byte 0xff occurs in no UTF-8 text.
  func hash(in scope: AdditionKeyTable.Scope) -> KeyEntry.Hash {
    var input: [UInt8] = []
    input.reserveCapacity(17 + (owner?.utf8.count ?? 0) + text.utf8.count)
    for word in [scope.id.high, scope.id.low] { withUnsafeBytes(of: word.bigEndian) { input += $0 } }
    input += (owner ?? "").utf8
    input.append(0xff)
    input += text.utf8
    return KeyEntry.Hash(sha256: Digest.rawSHA256(input))
  }
}

extension SubmissionHead {
  func scopedKey(of exchange: HTTPExchange) -> ScopedKey? {
    idempotencyKey.map { ScopedKey($0, owner: exchange.caller?.name) }
  }
}

extension BatchManifest.Addition {
  var scopedKey: ScopedKey { ScopedKey(key, owner: owner) }
}
