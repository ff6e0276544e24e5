import Digests
import HTTP
import JSON

/// A request to change the gossip keys (the shared keys that encrypt gossip between members) cluster-wide, as `ignareo
/// keys` sends it to `POST /keys`. It is sealed (encrypted and authenticated) with a current gossip key. Sealing proves
/// that the sender has that key, and protects a new key in transit. The request includes a challenge, a single-use
/// token from the receiver, to prevent replay.
package struct SealedKeyRequest {
  /// Associated data for domain separation: a gossip message cannot pass as a key request, or vice versa.
  private static let domain = Array("ignareo POST /keys".utf8)

  package let change: KeyChange
  /// Whether to apply the change even if some members did not report their keys, or are dead and would miss the change.
  /// Those members may then be cut off from the cluster.
  package let isForced: Bool
  let challenge: [UInt8]

  /// Returns nil if `challenge` is not valid base64.
  ///
  /// - Parameter challenge: the challenge from `GET /keys` on the member that will receive this request.
  package init?(_ change: KeyChange, isForced: Bool, challenge: String) {
    guard let challenge = Base64.decode(challenge) else { return nil }
    self.change = change
    self.isForced = isForced
    self.challenge = challenge
  }

  /// Returns the encrypted body for `POST /keys`.
  ///
  /// - Parameter key: a key in the receiving member's keyring.
  package func sealed(with key: GossipKey) -> [UInt8] {
    var request = JSONWriter()
    request.object {
      $0.member("order", change.verb)
      change.writeKey(into: &$0)
      $0.member("force", isForced)
      $0.member("challenge", Base64.encode(challenge))
    }
    let sealed = Keyring(keys: [key])!.seal(request.bytes, associated: Self.domain)
    var body = JSONWriter()
    body.object { $0.member("sealed", Base64.encode(sealed)) }
    return body.bytes
  }

  enum UnsealError: Error { case notSealed, noMatchingKey, invalidRequest }

  /// Decrypts and decodes the body of a `POST /keys` request.
  init(body: [UInt8], _ keyring: Keyring) throws(UnsealError) {
    guard let sealed = (try? JSONValue.parse(body))?["sealed"]?.string.flatMap(Base64.decode) else { throw .notSealed }
    guard let plain = try? keyring.open(sealed, associated: Self.domain) else { throw .noMatchingKey }
    guard let request = try? JSONValue.parse(plain), let verb = request["order"]?.string,
      let change = KeyChange(verb, request), let challenge = request["challenge"]?.string.flatMap(Base64.decode)
    else { throw .invalidRequest }
    self.change = change
    self.challenge = challenge
    isForced = request["force"]?.bool ?? false
  }
}
