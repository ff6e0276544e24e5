import Loop
import Postgres
import TLS

/// A connection to one PostgreSQL host. It resolves the name, connects, and performs the I/O for the `PostgresSession`
/// protocol state machine.
///
/// Guarded by: the event loop's thread.
final class PostgresConnection: TCPConnectionDelegate, @unchecked Sendable {
  enum Event {
    case ready
    case completed(Result<PostgresResult, PostgresError>)
    /// The connection has failed, and no more events follow. `mayDependOnTLS` is true if a retry with the opposite
    /// encryption might succeed: in plaintext if this attempt used TLS, or with TLS if it was in plaintext.
    case failed(PostgresError, mayDependOnTLS: Bool)
  }

  private typealias Settings = Result<(url: PostgresURL, context: TLSContext), PostgresError>

  /// The thread that reads files and derives SCRAM keys. Nil if the thread could not be started, in which case both
  /// run on the event loop.
  private static let authenticationThread = try? BackgroundThread("scram")

  let host: PostgresURL.Host
  /// The event callback. It is called only after `init` has returned, and never after `close()`.
  var onEvent: ((Event) -> Void)?

  private let url: PostgresURL
  private let loop: EventLoop
  private let encryption: PostgresSession.Encryption
  private var context: TLSContext
  private var lookup: Resolver.Lookup?
  private var connector: HappyEyeballsConnector?
  private var socket: TCPConnection?
  private var session: PostgresSession?

  /// Starts connecting to `host`.
  ///
  /// - Parameter connectTimeout: the timeout for the TCP connect only. The caller enforces its own deadline for the
  ///   whole startup.
  init(
    to host: PostgresURL.Host, of url: PostgresURL, encryption: PostgresSession.Encryption, context: TLSContext,
    connectTimeout: Duration, on loop: EventLoop
  ) {
    self.host = host
    self.url = url
    self.encryption = encryption
    self.context = context
    self.loop = loop
    lookup = loop.resolver.lookUp(host.name) { [self] result in
      lookup = nil
      switch result {
      case .success(let lookup):
        connector = HappyEyeballsConnector(lookup.addresses(port: host.port), on: loop, timeout: connectTimeout) {
          [self] in
          handleConnectResult($0)
        }
      case .failure(let error): fail(PostgresError(message: "\(error)"))
      }
    }
  }

  func execute(_ statements: [PostgresStatement]) { handle(.execute(statements)) }

  /// Closes the connection with a TCP reset, which discards unsent data. After a normal close, the kernel would keep
  /// retransmitting an abandoned request. If a network partition had delayed that request, the server could then
  /// execute it once the partition heals.
  func abort() {
    socket?.reset()
    close()
  }

  func close() {
    onEvent = nil
    session = nil
    lookup.take()?.cancel()
    connector.take()?.cancel()
    socket.take()?.close()
  }

  private func handleConnectResult(_ result: Result<TCPConnection, LoopError>) {
    connector = nil
    switch result {
    case .success(let socket):
      self.socket = socket
      socket.delegate = self
      guard url.passwordFile != nil || url.revocationFile != nil else { return startSession(.success((url, context))) }
      let read = { @Sendable [url, host, context] in Self.readFiles(of: url, for: host, context) }
      guard let thread = Self.authenticationThread else { return startSession(read()) }
      thread.run(on: loop, read) { [self] in startSession($0) }
    case .failure(let error):
      fail(PostgresError(message: "\(error); check that the server is running and reachable"))
    }
  }

  /// Rereads the files that change while a client lives: passwords are rotated, and revocation lists are renewed.
  private static func readFiles(of url: PostgresURL, for host: PostgresURL.Host, _ context: TLSContext) -> Settings {
    Result { () throws(PostgresError) in
      (
        url.passwordFile.map { url.withPassword(for: host, from: (try? File.contents(at: $0)) ?? []) } ?? url,
        url.revocationFile == nil ? context : try .client(for: url)
      )
    }
  }

  private func startSession(_ settings: Settings) {
    guard let socket else { return }
    let url: PostgresURL
    do { (url, context) = try settings.get() } catch { return fail(error) }
    // The client nonce for SCRAM authentication.
    let nonce = (0..<18).map { _ in UInt8.random(in: .min ... .max) }
    session = PostgresSession(url, encryption: encryption, isLoopback: socket.peer.isLoopback, nonce: nonce)
    socket.startReading()
    handle(.connected)
  }

  private func handle(_ input: PostgresSession.Input) {
    var effects: [PostgresSession.Effect] = []
    session?.handle(input, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let bytes): socket?.write { if $0.isEmpty { $0 = bytes } else { $0 += bytes } }
      case .startTLS:
        socket?.startTLS(with: TLSStream(to: host.name, context)) { [self] in
          handle(.tlsEstablished(certificateHash: socket?.tls?.peerCertificateHash))
        }
      case .deriveKey(let derivation):
        guard let thread = Self.authenticationThread else { return handle(.keyDerived(derivation.run())) }
        thread.run(on: loop, { derivation.run() }, then: { [self] in handle(.keyDerived($0)) })
      case .ready: onEvent?(.ready)
      case .completed(let result): onEvent?(.completed(result.mapError { $0.at(host) }))
      // The server returns SQLSTATE 28000 (`invalid_authorization_specification`) when `pg_hba.conf` rejects a
      // connection. The rules in that file can depend on whether TLS is used.
      case .failed(let error): fail(error, mayDependOnTLS: error.sqlState == "28000")
      }
    }
  }

  private func fail(_ error: PostgresError, mayDependOnTLS: Bool = false) {
    let onEvent = onEvent
    // If TLS was requested but never started, this attempt was already in plaintext, so a plaintext retry is pointless.
    let usedRequestedEncryption = encryption == .none || socket?.tls != nil
    close()
    onEvent?(.failed(error.at(host), mayDependOnTLS: mayDependOnTLS && usedRequestedEncryption))
  }

  // MARK: TCPConnectionDelegate

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    handle(.received(bytes.withUnsafeBufferPointer { Array($0) }))
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    guard let failure = error?.tls else {
      return fail(PostgresError(message: "connection lost: \(error?.description ?? "closed by the server")"))
    }
    // The file may be the default, which the user has never named.
    let file = if case .file(let path) = url.rootCertificates { " (\(path))" } else { "" }
    let lists = url.revocationFile.map { ", any sslcrl (\($0.path))" } ?? ""
    let hint = failure.certificate == .server ? "; check sslrootcert\(file)\(lists) and the host name in the URL" : ""
    fail(PostgresError(message: "TLS: \(failure.text)\(hint)"), mayDependOnTLS: true)
  }
}
