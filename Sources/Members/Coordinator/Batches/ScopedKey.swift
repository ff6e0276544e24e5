import Batch
import Net

/// An idempotency key together with the client that sent it, so that clients can choose their keys independently.
struct ScopedKey: Hashable, Sendable {
  let text: String
  /// The name of the token or certificate. Nil at an unauthenticated coordinator, and where a released version did not
  /// store it.
  let owner: String?

  init(_ text: String, owner: String?) { (self.text, self.owner) = (text, owner) }

  /// A stored key without an owner matches every client. Any of them may have sent it, and a retry must not run twice.
  var unowned: ScopedKey { ScopedKey(text, owner: nil) }
}

extension SubmissionOptions {
  func scopedKey(of exchange: HTTPExchange) -> ScopedKey? {
    idempotencyKey.map { ScopedKey($0, owner: exchange.caller?.name) }
  }
}

extension BatchManifest.Addition {
  init(_ key: ScopedKey, digest: BatchManifest.Digest) { self.init(key: key.text, owner: key.owner, digest: digest) }

  var scopedKey: ScopedKey { ScopedKey(key, owner: owner) }
}
