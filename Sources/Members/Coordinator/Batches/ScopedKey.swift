import Batch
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
}

extension SubmissionHead {
  func scopedKey(of exchange: HTTPExchange) -> ScopedKey? {
    idempotencyKey.map { ScopedKey($0, owner: exchange.caller?.name) }
  }
}

extension BatchManifest.Addition {
  init(_ key: ScopedKey, digest: BatchManifest.Digest) { self.init(key: key.text, owner: key.owner, digest: digest) }

  var scopedKey: ScopedKey { ScopedKey(key, owner: owner) }
}
