import COpenSSL
import Digests
import HTTP

/// Builds and validates the messages of one SCRAM-SHA-256 exchange, on the client side (RFC 5802, RFC 7677).
struct SCRAMExchange {
  /// The use of channel binding, which ties the authentication to the TLS connection.
  enum ChannelBindingMode {
    case unused
    /// The client supports channel binding, but received no offer of it. The client says so in `header`. A server that
    /// did offer it can then detect that an attacker removed the offer.
    case notOffered
    /// `tls-server-end-point` (RFC 5929) with the hash of the server's certificate.
    case certificate([UInt8])
  }

  /// The server-first-message, parsed and validated.
  struct Challenge {
    let derivation: KeyDerivation
    fileprivate let message: String
    fileprivate let nonce: Substring
  }

  private let nonce: String
  /// The GS2 header, which informs the server whether channel binding is used.
  private let header: String
  private let bindingData: [UInt8]
  /// RFC 5802's client-first-message-bare: the first message without `header`.
  private let firstMessageBare: String

  /// Starts an exchange.
  ///
  /// - Parameter user: the SCRAM user name. It may be empty, because PostgreSQL uses the name in the startup message
  ///   instead.
  init(user: String = "", nonce: String, binding: ChannelBindingMode) {
    self.nonce = nonce
    firstMessageBare = "n=\(user),r=\(nonce)"
    switch binding {
    case .unused:
      header = "n,,"
      bindingData = []
    case .notOffered:
      header = "y,,"
      bindingData = []
    case .certificate(let hash):
      header = "p=tls-server-end-point,,"
      bindingData = hash
    }
  }

  var firstMessage: String { header + firstMessageBare }

  /// Parses and validates the server-first-message.
  func challenge(_ message: String, password: [UInt8]) throws(PostgresError) -> Challenge {
    let fields = message.split(separator: ",", maxSplits: 3, omittingEmptySubsequences: false)
    guard fields.count >= 3, zip(fields, ["r=", "s=", "i="]).allSatisfy({ $0.hasPrefix($1) }),
      let salt = Base64.decode(fields[1].dropFirst(2)), !salt.isEmpty,
      let iterations = Int(fields[2].dropFirst(2)), iterations > 0
    else { throw .protocolViolation("the SCRAM challenge is malformed") }
    let combinedNonce = fields[0].dropFirst(2)
    guard combinedNonce.hasPrefix(nonce), combinedNonce != nonce else {
      throw .protocolViolation("the SCRAM challenge has the wrong nonce")
    }
    guard iterations <= PostgresLimits.maxSCRAMIterations else {
      throw .authentication(
        "the server asks for \(iterations) SCRAM iterations; set the password again with scram_iterations of at most "
          + "\(PostgresLimits.maxSCRAMIterations)")
    }
    let derivation = KeyDerivation(password: SASLprep.prepare(password), salt: salt, iterations: iterations)
    return Challenge(derivation: derivation, message: message, nonce: combinedNonce)
  }

  /// Returns the client-final-message and the expected server signature. The message carries the client's proof. The
  /// server must respond with the signature to prove that it also knows the password.
  ///
  /// - Parameter key: the salted password, which is the result of running `challenge.derivation`.
  func finalMessage(for challenge: Challenge, key: [UInt8]) -> (message: String, serverSignature: [UInt8]) {
    let messageWithoutProof = "c=\(Base64.encode(header.utf8 + bindingData)),r=\(challenge.nonce)"
    let transcript = "\(firstMessageBare),\(challenge.message),\(messageWithoutProof)"
    let clientKey = Digest.hmac("Client Key", key: key)
    let proof = zip(clientKey, Digest.hmac(transcript, key: Digest.rawSHA256(clientKey))).map { $0 ^ $1 }
    let serverKey = Digest.hmac("Server Key", key: key)
    return ("\(messageWithoutProof),p=\(Base64.encode(proof))", Digest.hmac(transcript, key: serverKey))
  }

  /// Checks that the server-final-message carries the expected signature.
  static func verify(_ message: String, serverSignature expected: [UInt8]) throws(PostgresError) {
    guard message.hasPrefix("v="), let signature = Base64.decode(message.dropFirst(2).prefix { $0 != "," }),
      signature.count == expected.count, CRYPTO_memcmp(signature, expected, expected.count) == 0
    else { throw .authentication("the server failed to prove that it knows the password; it may be an impostor") }
  }
}
