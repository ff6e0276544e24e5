/// A server's challenge in the `Digest` authentication scheme (RFC 7616). The client responds with a hash of the
/// password and the challenge, so the password itself is never sent.
package struct DigestChallenge: Sendable, Equatable {
  package enum Hash: String, Sendable, CaseIterable {
    case md5 = "md5"
    case sha256 = "sha-256"
    case sha512Part = "sha-512-256"
  }

  package let hash: Hash
  /// Whether the server rejected the previous request only because its nonce had expired. The credentials were valid,
  /// so a retry with this challenge should succeed.
  package let isStale: Bool
  /// `realm`, `nonce`, `opaque` and `algorithm` are stored as received, without their quotes, and echoed back
  /// unchanged.
  private let realm: String
  private let nonce: String
  private let opaque: String?
  private let algorithm: String?
  /// Whether the challenge has a `qop` (quality of protection) parameter. Without one, the legacy RFC 2069 computation
  /// is used.
  private let hasQuality: Bool
  private let hidesUser: Bool

  /// Selects the first supported `Digest` challenge in `headers`. Returns nil if there is none.
  package init?(_ headers: HTTPHeaders) {
    for challenge in AskedScheme.all(in: headers) where challenge.name == "digest" {
      guard let read = DigestChallenge(challenge.parameters) else { continue }
      self = read
      return
    }
    return nil
  }

  private init?(_ parameters: [String: String]) {
    guard let nonce = parameters["nonce"] else { return nil }
    algorithm = parameters["algorithm"]
    var name = (algorithm ?? "md5").lowercased()
    if name.hasSuffix(Self.session) { name.removeLast(Self.session.count) }
    // Only `qop=auth` is supported. In practice no server offers only `auth-int`, which also covers the body.
    let qualities = parameters["qop"]?.lowercased().split { $0 == "," || $0 == " " }
    guard let hash = Hash(rawValue: name), qualities?.contains("auth") ?? true else { return nil }
    (self.hash, self.nonce, hasQuality) = (hash, nonce, qualities != nil)
    (realm, opaque) = (parameters["realm"] ?? "", parameters["opaque"])
    isStale = parameters["stale"]?.lowercased() == "true"
    hidesUser = parameters["userhash"]?.lowercased() == "true"
  }

  private static let session = "-sess"

  /// Returns the value of the `Authorization` field that responds to this challenge.
  ///
  /// - Parameters:
  ///   - target: the path and query, exactly as in the request line.
  ///   - own: the client nonce, which must be new for each call.
  ///   - digest: a function that hashes bytes with the given algorithm.
  package func answer(
    user: String, password: String, method: String, target: String, own: String, digest: (Hash, [UInt8]) -> [UInt8]
  ) -> String {
    func hex(_ text: String) -> String { Self.hex(digest(hash, Array(text.utf8))) }
    var secret = hex("\(user):\(realm):\(password)")
    if algorithm?.lowercased().hasSuffix(Self.session) == true { secret = hex("\(secret):\(nonce):\(own)") }
    let request = hex("\(method):\(target)")
    let proof = hex(
      hasQuality ? "\(secret):\(nonce):\(Self.count):\(own):auth:\(request)" : "\(secret):\(nonce):\(request)")
    let name = hidesUser ? hex("\(user):\(realm)") : Self.quotable(user)
    var field = "Digest username=\"\(name)\", realm=\"\(realm)\", nonce=\"\(nonce)\", uri=\"\(target)\""
    if hasQuality || algorithm?.lowercased().hasSuffix(Self.session) == true { field += ", cnonce=\"\(own)\"" }
    if hasQuality { field += ", nc=\(Self.count), qop=auth" }
    field += ", response=\"\(proof)\""
    if let opaque { field += ", opaque=\"\(opaque)\"" }
    if let algorithm { field += ", algorithm=\(algorithm)" }
    if hidesUser { field += ", userhash=true" }
    return field
  }

  /// The nonce count (`nc`). It is always 1 because each challenge is used for only one request.
  private static let count = "00000001"

  private static func quotable(_ text: String) -> String {
    text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
  }

  private static func hex(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
  }
}
