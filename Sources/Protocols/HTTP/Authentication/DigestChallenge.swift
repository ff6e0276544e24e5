/// What a server asks who wants a password by `Digest` (RFC 7616): the password itself is never sent, but a hash of it
/// and of the question.
package struct DigestChallenge: Sendable, Equatable {
  package enum Hash: String, Sendable, CaseIterable {
    case md5 = "md5"
    case sha256 = "sha-256"
    case sha512Part = "sha-512-256"
  }

  package let hash: Hash
  /// The password was right, and the question too old: the answer to this one will do.
  package let isStale: Bool
  /// Each as it came, between its quotation marks, and so sent back.
  private let realm: String
  private let nonce: String
  private let opaque: String?
  private let algorithm: String?
  /// Else it is one of before 1999.
  private let hasQuality: Bool
  private let hidesUser: Bool

  /// The first question that can be answered; nil where there is none.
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
    // `auth-int`, which covers the body, is asked for by nobody alone.
    let qualities = parameters["qop"]?.lowercased().split { $0 == "," || $0 == " " }
    guard let hash = Hash(rawValue: name), qualities?.contains("auth") ?? true else { return nil }
    (self.hash, self.nonce, hasQuality) = (hash, nonce, qualities != nil)
    (realm, opaque) = (parameters["realm"] ?? "", parameters["opaque"])
    isStale = parameters["stale"]?.lowercased() == "true"
    hidesUser = parameters["userhash"]?.lowercased() == "true"
  }

  private static let session = "-sess"

  /// What the `Authorization` field of the request says.
  ///
  /// - Parameters:
  ///   - target: path and query, as the request line has them.
  ///   - own: chosen by this side, new for each answer.
  ///   - digest: the hash of some bytes.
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

  /// Each question is answered once.
  private static let count = "00000001"

  private static func quotable(_ text: String) -> String {
    text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
  }

  private static func hex(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
  }
}
