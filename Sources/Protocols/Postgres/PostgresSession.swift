/// The protocol state machine of one PostgreSQL connection. It negotiates TLS, authenticates, checks that the server is
/// writable, and then runs one transaction at a time. The I/O layer owns the socket and all timeouts.
package struct PostgresSession {
  package enum Encryption: Sendable, Equatable { case none, ifOffered, required }

  package enum Input {
    case connected
    case received([UInt8])
    /// The TLS handshake has completed. The hash of the server's certificate is used for SCRAM channel binding.
    case tlsEstablished(certificateHash: [UInt8]?)
    /// The SCRAM key that a `deriveKey` effect requested is ready.
    case keyDerived([UInt8])
    /// Run the statements as one transaction. This input is valid only while the session is idle, that is, after a
    /// `ready` or `completed` effect.
    case execute([PostgresStatement])
  }

  package enum Effect: Equatable {
    case send([UInt8])
    case startTLS
    /// Run SCRAM's slow key derivation, and pass the result back as `keyDerived`.
    case deriveKey(KeyDerivation)
    /// The server is a writable primary and awaits the first transaction.
    case ready
    /// The transaction has committed or failed, and the connection is ready for the next one.
    case completed(Result<PostgresResult, PostgresError>)
    /// The session has failed and emits no more effects. The I/O layer must close the connection and fail any
    /// transaction in progress.
    case failed(PostgresError)
  }

  private enum State {
    case connecting
    case awaitingTLSReply
    case handshaking
    case authenticating(Authenticator)
    /// Authentication has succeeded, and the server's first ReadyForQuery is pending.
    case awaitingReady
    case checkingWritable
    case idle
    case executing
    case failed
  }

  private let url: PostgresURL
  private let encryption: Encryption
  private let isLoopback: Bool
  private let nonce: [UInt8]
  private var state = State.connecting
  private var decoder = BackendDecoder()
  /// The results of the current transaction. They are not an associated value of `state`, because copy-on-write would
  /// then copy all previous rows whenever a row is appended.
  private var transaction = TransactionOutcome(statements: 0)

  /// Creates a session for one new connection.
  ///
  /// - Parameters:
  ///   - isLoopback: whether the server has a loopback address. Such a server may request a cleartext password even
  ///     without a verified certificate.
  ///   - nonce: random bytes for SCRAM, new for each connection.
  package init(_ url: PostgresURL, encryption: Encryption, isLoopback: Bool, nonce: [UInt8]) {
    self.url = url
    self.encryption = encryption
    self.isLoopback = isLoopback
    self.nonce = nonce
  }

  package mutating func handle(_ input: Input, into effects: inout [Effect]) {
    do throws(PostgresError) {
      switch (state, input) {
      case (.failed, _): break
      case (.connecting, .connected) where encryption == .none: startUp(into: &effects)
      case (.connecting, .connected):
        state = .awaitingTLSReply
        effects.append(.send(FrontendMessage.sslRequest))
      case (.awaitingTLSReply, .received(let bytes)): try receiveTLSReply(bytes, into: &effects)
      case (.handshaking, .tlsEstablished(let hash)):
        startUp(isVerified: url.rootCertificates != nil, certificateHash: hash, into: &effects)
      case (_, .received(let bytes)):
        var rest = bytes[...]
        while let message = try decoder.next(from: &rest, expectsRows: isInTransaction) {
          try receive(message, into: &effects)
        }
      case (.authenticating(var authenticator), .keyDerived(let key)):
        advance(try authenticator.keyDerived(key), of: authenticator, into: &effects)
      case (.idle, .execute(let statements)): execute(statements, as: .executing, into: &effects)
      default: preconditionFailure("the shell gave a PostgreSQL session an input out of order")
      }
    } catch {
      state = .failed
      effects.append(.failed(error))
    }
  }

  private var isInTransaction: Bool {
    switch state {
    case .checkingWritable, .executing: true
    default: false
    }
  }

  // MARK: Startup

  private mutating func receiveTLSReply(_ bytes: [UInt8], into effects: inout [Effect]) throws(PostgresError) {
    // The server responds to SSLRequest with a single byte: `S` to start TLS, or `N` to decline. Accept nothing else,
    // because a man in the middle could have injected extra bytes (CVE-2021-23222) or an error message
    // (CVE-2024-10977).
    switch bytes {
    case []: break
    case [UInt8(ascii: "S")]:
      state = .handshaking
      effects.append(.startTLS)
    case [UInt8(ascii: "N")] where encryption == .ifOffered: startUp(into: &effects)
    case [UInt8(ascii: "N")]:
      throw PostgresError(message: "the server does not offer TLS; set ssl=on there, or lower sslmode")
    default: throw .protocolViolation("the response to the TLS request is invalid")
    }
  }

  /// Sends the StartupMessage and begins authentication.
  ///
  /// - Parameter isVerified: whether the server's TLS certificate was verified.
  private mutating func startUp(
    isVerified: Bool = false, certificateHash: [UInt8]? = nil, into effects: inout [Effect]
  ) {
    state = .authenticating(
      Authenticator(url, nonce: nonce, isPeerTrusted: isVerified || isLoopback, certificateHash: certificateHash))
    effects.append(.send(FrontendMessage.startup(url)))
  }

  private mutating func advance(
    _ step: Authenticator.Step, of authenticator: Authenticator, into effects: inout [Effect]
  ) {
    state = .authenticating(authenticator)
    switch step {
    case .send(let bytes): effects.append(.send(bytes))
    case .derive(let derivation): effects.append(.deriveKey(derivation))
    case .wait: break
    case .authenticated: state = .awaitingReady
    }
  }

  // MARK: Messages

  private mutating func receive(_ message: BackendMessage, into effects: inout [Effect]) throws(PostgresError) {
    switch (state, message) {
    case (_, .error(let notice)) where notice.isFatal || !isInTransaction:
      throw addingNormalizationHint(PostgresError(notice))
    case (_, .readyForQuery(let isOpen)) where isInTransaction: try finish(isLeftOpen: isOpen, into: &effects)
    case _ where isInTransaction: try transaction.receive(message)
    case (_, .notice), (_, .ignored): break
    case (.authenticating(var authenticator), .authentication(let request)):
      advance(try authenticator.respond(to: request), of: authenticator, into: &effects)
    case (.awaitingReady, .readyForQuery):
      // Check whether the server is writable. This takes a query, because PostgreSQL 13 and connection poolers do not
      // report the read-only status at startup.
      execute([PostgresStatement("SHOW transaction_read_only")], as: .checkingWritable, into: &effects)
    default: throw .protocolViolation("a message is out of order")
    }
  }

  /// Adds a hint to an `invalid_password` error (28P01) if the password is not ASCII. This client implements only part
  /// of Unicode normalization, so a correct but unnormalized password can be rejected.
  private func addingNormalizationHint(_ error: PostgresError) -> PostgresError {
    guard error.sqlState == "28P01", url.password.contains(where: { $0 >= 0x80 }) else { return error }
    var error = error
    error.message += ", which must be in Unicode normalization form NFKC"
    return error
  }

  // MARK: Transactions

  private mutating func execute(_ statements: [PostgresStatement], as next: State, into effects: inout [Effect]) {
    do throws(PostgresError) {
      effects.append(.send(try FrontendMessage.transaction(statements)))
      state = next
      transaction = TransactionOutcome(statements: statements.count)
    } catch { effects.append(.completed(.failure(error))) }
  }

  /// Handles the ReadyForQuery that ends a transaction.
  ///
  /// - Parameter isLeftOpen: whether the server is still in a transaction block, as after a BEGIN without a COMMIT.
  private mutating func finish(isLeftOpen: Bool, into effects: inout [Effect]) throws(PostgresError) {
    let result = try transaction.result()
    transaction = TransactionOutcome(statements: 0)
    // A read-only error suggests a failover. Throwing fails the whole session, so that the next request opens a new
    // connection and looks for the new primary. A session with an open transaction cannot be reused either.
    if case .failure(let error) = result, error.isReadOnly || isLeftOpen { throw error }
    if isLeftOpen { throw PostgresError(message: "the statements left a transaction open") }
    if case .checkingWritable = state {
      guard try result.get().rows.first?.text(0) == "off" else {
        throw PostgresError(
          sqlState: PostgresError.readOnlyState,
          message: "the server is read-only (a replica, or default_transaction_read_only is on)")
      }
      effects.append(.ready)
    } else {
      effects.append(.completed(result))
    }
    state = .idle
  }
}
