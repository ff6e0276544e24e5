/// A server's challenge in the `Digest` authentication scheme (RFC 7616). The client responds with a hash of the
/// password and the challenge, so the password itself is never sent.
package struct DigestChallenge: Sendable, Equatable {
  package enum Hash: String, Sendable, CaseIterable {
    case md5 = "md5"
    case sha256 = "sha-256"
    /// SHA-512/256, the variant of SHA-512 with a 256-bit output.
    case sha512Part = "sha-512-256"
  }

  package let hash: Hash
  /// Whether the server rejected the previous request only because its nonce had expired. The credentials were valid,
  /// so a retry with this challenge should succeed.
  package let isStale: Bool
  // `realm`, `nonce`, `opaque` and `algorithm` are parameters of the challenge. They are stored as received, without
  // their quotes, and `authorization` sends them back unchanged.
  private let realm: String
  private let nonce: String
  private let opaque: String?
  private let algorithm: String?
  /// Whether the challenge has a `qop` (quality of protection) parameter. Without one, the legacy RFC 2069 computation
  /// is used.
  private let hasQOP: Bool
  /// Whether the server asks for a hash of the user name instead of the name itself (`userhash`, section 3.4.4).
  private let usesUserHash: Bool

  /// Selects the first supported `Digest` challenge in `headers`. Returns nil if there is none.
  package init?(_ headers: HTTPHeaders) {
    for challenge in AuthChallenge.all(in: headers) where challenge.name == "digest" {
      guard let parsed = DigestChallenge(challenge.parameters) else { continue }
      self = parsed
      return
    }
    return nil
  }

  private init?(_ parameters: [String: String]) {
    guard let nonce = parameters["nonce"] else { return nil }
    algorithm = parameters["algorithm"]
    var name = (algorithm ?? "md5").lowercased()
    if name.hasSuffix(Self.sessionSuffix) { name.removeLast(Self.sessionSuffix.count) }
    // Only `qop=auth` is supported, so a challenge is rejected if its `qop` list lacks `auth`. The other option,
    // `auth-int`, also hashes the request body, and in practice no server requires it.
    let qopOptions = parameters["qop"]?.lowercased().split { $0 == "," || $0 == " " }
    guard let hash = Hash(rawValue: name), qopOptions?.contains("auth") ?? true else { return nil }
    self.hash = hash
    self.nonce = nonce
    hasQOP = qopOptions != nil
    realm = parameters["realm"] ?? ""
    opaque = parameters["opaque"]
    isStale = parameters["stale"]?.lowercased() == "true"
    usesUserHash = parameters["userhash"]?.lowercased() == "true"
  }

  /// The suffix that marks the session variant of an algorithm, as in `MD5-sess`. That variant hashes the server and
  /// client nonces into the hash of the credentials (the RFC's HA1).
  private static let sessionSuffix = "-sess"

  /// Returns the value of the `Authorization` field that responds to this challenge.
  ///
  /// - Parameters:
  ///   - target: the path and query, exactly as in the request line.
  ///   - clientNonce: the `cnonce` value. The caller must generate a new one for each call.
  ///   - digest: a function that hashes bytes with the given algorithm.
  package func authorization(
    user: String, password: String, method: String, target: String, clientNonce: String,
    digest: (Hash, [UInt8]) -> [UInt8]
  ) -> String {
    func hexDigest(_ text: String) -> String { Self.hex(digest(hash, Array(text.utf8))) }
    // HA1 and HA2 are the hashes of the RFC's A1 (the credentials) and A2 (the request); see sections 3.4.2 and 3.4.3.
    var ha1 = hexDigest("\(user):\(realm):\(password)")
    if algorithm?.lowercased().hasSuffix(Self.sessionSuffix) == true {
      ha1 = hexDigest("\(ha1):\(nonce):\(clientNonce)")
    }
    let ha2 = hexDigest("\(method):\(target)")
    let response = hexDigest(
      hasQOP ? "\(ha1):\(nonce):\(Self.nonceCount):\(clientNonce):auth:\(ha2)" : "\(ha1):\(nonce):\(ha2)")
    let name = usesUserHash ? hexDigest("\(user):\(realm)") : Self.escaped(user)
    var field = "Digest username=\"\(name)\", realm=\"\(realm)\", nonce=\"\(nonce)\", uri=\"\(target)\""
    if hasQOP || algorithm?.lowercased().hasSuffix(Self.sessionSuffix) == true {
      field += ", cnonce=\"\(clientNonce)\""
    }
    if hasQOP { field += ", nc=\(Self.nonceCount), qop=auth" }
    field += ", response=\"\(response)\""
    if let opaque { field += ", opaque=\"\(opaque)\"" }
    if let algorithm { field += ", algorithm=\(algorithm)" }
    if usesUserHash { field += ", userhash=true" }
    return field
  }

  /// The nonce count (`nc`). It is always 1 because each challenge is used for only one request.
  private static let nonceCount = "00000001"

  private static func escaped(_ text: String) -> String {
    text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
  }

  private static func hex(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
  }
}
