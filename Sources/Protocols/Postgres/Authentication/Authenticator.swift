import Digests
import HTTP

/// The client side of PostgreSQL authentication: SCRAM, MD5 and cleartext password. It rejects server requests that
/// would expose the password or skip a verification step.
struct Authenticator {
  /// The action that the caller must take next.
  enum Step: Equatable {
    case send([UInt8])
    /// Run SCRAM's slow key derivation, and pass the result to `keyDerived`.
    case derive(KeyDerivation)
    case wait
    case authenticated
  }

  private enum State {
    case start
    case awaitingChallenge(SCRAMExchange)
    case deriving(SCRAMExchange, SCRAMExchange.Challenge)
    /// The client has sent its proof. The value is the signature that the server must respond with.
    case awaitingSignature([UInt8])
    case awaitingOK
  }

  private static let scram = "SCRAM-SHA-256"
  private static let scramPlus = "SCRAM-SHA-256-PLUS"

  private let url: PostgresURL
  private let nonce: String
  /// Whether the server has a loopback address or a verified certificate. A cleartext password is sent only if this is
  /// true.
  private let isPeerTrusted: Bool
  /// The hash of the server's certificate, for channel binding. It is nil if TLS is not in use, if channel binding is
  /// disabled, or if RFC 5929 defines no hash function for the certificate's signature algorithm.
  private let certificateHash: [UInt8]?
  private var state = State.start

  init(_ url: PostgresURL, nonce: [UInt8], isPeerTrusted: Bool, certificateHash: [UInt8]?) {
    self.url = url
    self.nonce = Base64.encode(nonce)
    self.isPeerTrusted = isPeerTrusted
    self.certificateHash = url.channelBinding == .disable ? nil : certificateHash
  }

  mutating func respond(to request: AuthenticationRequest) throws(PostgresError) -> Step {
    switch (state, request) {
    case (.start, .sasl(let mechanisms)): return try beginSCRAM(mechanisms)
    case (.start, .unsupported(let code)):
      throw .authentication("authentication method \(code) is not supported; use scram-sha-256 in pg_hba.conf")
    case (.start, _) where url.channelBinding == .require: throw Self.bindingUnavailable
    case (.start, .ok), (.awaitingOK, .ok): return .authenticated
    case (.start, .cleartextPassword):
      guard isPeerTrusted else {
        throw .authentication(
          "the server asks for a cleartext password over an unverified connection; use sslmode=verify-full, or "
            + "scram-sha-256 in pg_hba.conf")
      }
      state = .awaitingOK
      return .send(FrontendMessage.password(try password()))
    case (.start, .md5Password(let salt)):
      func md5Hex(_ bytes: [UInt8]) -> [UInt8]? { Digest.md5(bytes).map { Array(Digest.hex($0).utf8) } }
      guard let stored = md5Hex(try password() + url.user.utf8), let salted = md5Hex(stored + salt) else {
        throw .authentication("OpenSSL forbids MD5 here; set the password again with password_encryption=scram-sha-256")
      }
      state = .awaitingOK
      return .send(FrontendMessage.password("md5".utf8 + salted))
    case (.awaitingChallenge(let exchange), .saslContinue(let message)):
      let challenge = try exchange.challenge(message, password: url.password)
      state = .deriving(exchange, challenge)
      return .derive(challenge.derivation)
    case (.awaitingSignature(let signature), .saslFinal(let message)):
      try SCRAMExchange.verify(message, serverSignature: signature)
      state = .awaitingOK
      return .wait
    default: throw .protocolViolation("an authentication message is out of order")
    }
  }

  /// Continues SCRAM with the result of a `derive` step, and returns the next step. Throws if `key` is empty, which
  /// means that the derivation failed.
  mutating func keyDerived(_ key: [UInt8]) throws(PostgresError) -> Step {
    guard case .deriving(let exchange, let challenge) = state else { return .wait }
    guard !key.isEmpty else { throw .authentication("OpenSSL refuses the server's SCRAM salt or iteration count") }
    let (message, signature) = exchange.finalMessage(for: challenge, key: key)
    state = .awaitingSignature(signature)
    return .send(FrontendMessage.saslResponse(message))
  }

  private mutating func beginSCRAM(_ mechanisms: [String]) throws(PostgresError) -> Step {
    // Fail before the exchange begins if there is no password.
    _ = try password()
    let mechanism: String
    let binding: SCRAMExchange.ChannelBindingMode
    if let certificateHash, mechanisms.contains(Self.scramPlus) {
      mechanism = Self.scramPlus
      binding = .certificate(certificateHash)
    } else if url.channelBinding == .require {
      throw Self.bindingUnavailable
    } else if mechanisms.contains(Self.scram) {
      mechanism = Self.scram
      binding = certificateHash == nil ? .unused : .notOffered
    } else {
      throw .authentication("the server offers no supported SASL mechanism; use scram-sha-256 in pg_hba.conf")
    }
    let exchange = SCRAMExchange(nonce: nonce, binding: binding)
    state = .awaitingChallenge(exchange)
    return .send(FrontendMessage.saslInitialResponse(mechanism: mechanism, exchange.firstMessage))
  }

  private func password() throws(PostgresError) -> [UInt8] {
    guard url.password.isEmpty else { return url.password }
    throw .authentication(
      "the server requires a password; set PGPASSWORD, or make \(url.passwordFile ?? "PGPASSFILE") a readable file "
        + "with a matching line HOST:PORT:DATABASE:USER:PASSWORD")
  }

  private static let bindingUnavailable = PostgresError.authentication(
    "channel_binding=require, but the server does not offer SCRAM-SHA-256-PLUS over TLS; enable TLS and scram-sha-256 "
      + "on it, or use sslmode=verify-full instead")
}
