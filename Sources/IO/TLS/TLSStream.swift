import COpenSSL

/// The TLS state machine of one connection, without I/O. The owner passes in ciphertext from the peer, and gets back
/// plaintext and the ciphertext to send. It has no socket and never blocks.
///
/// Guarded by: the connection's owner, which uses it from one thread at a time.
package final class TLSStream {
  /// The number of bytes by which the plaintext buffer of `receive` must exceed the size of its input. The input may
  /// complete a record that was partially received earlier, so this is the maximum record size (16 KiB) plus a margin.
  package static let maxRecordBytes = 16_384 + 512
  /// The maximum number of renegotiations per connection. It is not zero because some TLS 1.2 servers renegotiate to
  /// request a client certificate.
  private static let maxRenegotiations = 3

  /// The `SSL` object, owned by this object and valid for its lifetime.
  let ssl: OpaquePointer
  let context: TLSContext
  /// The host that a client expects the server's certificate to match; nil on the server side.
  let peerName: String?
  /// The cluster member name that the server's certificate must match. If set, it is checked instead of `peerName`.
  let member: String?
  /// The ciphertext that OpenSSL has yet to read. Valid only during a call to `receive`.
  fileprivate var input = UnsafeRawBufferPointer(start: nil, count: 0)
  /// Whether OpenSSL ran out of input and needs more to continue. `StreamBIO` sets this flag. It is used instead of
  /// `SSL_get_error`, whose result depends on stale errors that other code may have left in this thread's error queue.
  fileprivate var needsInput = false
  /// The bytes to send to the peer. The owner drains this buffer.
  package var pendingOutput: [UInt8] = []
  /// Whether the handshake has completed, so that application data can be exchanged.
  package private(set) var isHandshakeComplete = false
  /// Whether the peer has sent `close_notify`.
  package private(set) var receivedCloseNotify = false
  /// The reason why the peer's certificate failed verification.
  var verificationFailure: TLSFailure?
  /// Whether the server requested a client certificate and this client has none configured.
  var lacksClientCertificate = false
  /// The session tickets received from the server, for later resumption. The owner drains this array.
  package var tickets: [TLSTicket] = []

  /// Creates the client side of a connection, and writes the ClientHello to `pendingOutput`.
  ///
  /// - Parameters:
  ///   - host: an ASCII host name or an IP address. The certificate must match it if the context verifies host names.
  ///   - member: a cluster member name that the certificate must match instead of `host`.
  ///   - ticket: a session ticket from an earlier connection to the same server with the same context.
  package convenience init(
    to host: String, _ context: TLSContext, member: String? = nil, resuming ticket: TLSTicket? = nil
  ) {
    self.init(context, peerName: host, member: member)
    SSL_set_connect_state(ssl)
    // SNI allows neither IP addresses nor a trailing dot (RFC 6066, section 3).
    if !TLSPeerName.isIPAddress(host) {
      shim_set_server_name(ssl, host.hasSuffix(".") ? String(host.dropLast()) : host)
    }
    if let ticket { SSL_set_session(ssl, ticket.session) }
    try? continueHandshake()
  }

  /// Creates the server side of a connection.
  package convenience init(accepting context: TLSContext) {
    self.init(context, peerName: nil)
    SSL_set_accept_state(ssl)
  }

  private init(_ context: TLSContext, peerName: String?, member: String? = nil) {
    guard let ssl = SSL_new(context.pointer), let bio = BIO_new(StreamBIO.method) else {
      fatalError("OpenSSL has no memory for a connection")
    }
    self.ssl = ssl
    self.context = context
    self.peerName = peerName
    self.member = member
    // An unretained pointer to `self` is safe: only the `SSL` and its BIO store the pointer, and `deinit` frees both.
    let owner = Unmanaged.passUnretained(self).toOpaque()
    BIO_set_data(bio, owner)
    BIO_set_init(bio, 1)
    SSL_set_bio(ssl, bio, bio)
    shim_set_owner(ssl, owner)
  }

  deinit {
    // Mark the shutdown as clean. Otherwise OpenSSL treats the session as aborted, and its tickets cannot be resumed.
    SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN)
    SSL_free(ssl)
  }

  // MARK: Reading and writing

  /// Processes ciphertext from the peer, and writes the decrypted data to `plaintext`. Any handshake messages or alerts
  /// for the peer are appended to `pendingOutput`.
  ///
  /// - Parameter plaintext: a buffer of at least `bytes.count + maxRecordBytes` bytes.
  /// - Returns: the number of bytes written to `plaintext`.
  package func receive(
    _ bytes: UnsafeRawBufferPointer, into plaintext: UnsafeMutableRawBufferPointer
  ) throws(TLSFailure) -> Int {
    input = bytes
    defer { input = UnsafeRawBufferPointer(start: nil, count: 0) }
    if !isHandshakeComplete {
      try continueHandshake()
      guard isHandshakeComplete else { return 0 }
    }
    var filled = 0
    while filled < plaintext.count {
      var count = 0
      needsInput = false
      // Each call reads one record. `plaintext` is large enough for all records that `bytes` can complete.
      if SSL_read_ex(ssl, plaintext.baseAddress! + filled, plaintext.count - filled, &count) == 1 {
        filled += count
        // Return as soon as all input is consumed, because another `SSL_read_ex` would allocate a record buffer only to
        // find nothing to read.
        guard input.isEmpty, SSL_has_pending(ssl) == 0, SSL_in_init(ssl) == 0 else { continue }
        // Reading a session ticket makes OpenSSL allocate a write buffer. Free it, so that an idle connection does not
        // keep it. `SSL_free_buffers` is safe only here, between records (CVE-2024-4741).
        SSL_free_buffers(ssl)
        return filled
      } else if needsInput {
        guard SSL_in_init(ssl) == 0 || shim_renegotiations(ssl) <= Self.maxRenegotiations else {
          throw TLSFailure(.other, "it renegotiates TLS too often")
        }
        return filled
      } else if SSL_get_shutdown(ssl) & SSL_RECEIVED_SHUTDOWN != 0, SSL_in_init(ssl) == 0 {
        // The peer sent `close_notify`. A fatal alert also sets `SSL_RECEIVED_SHUTDOWN`, but must not count as a clean
        // end of the stream. The `SSL_in_init` check excludes that case, because a fatal alert puts OpenSSL back in the
        // handshake state.
        receivedCloseNotify = true
        return filled
      } else {
        throw failure()
      }
    }
    preconditionFailure("a TLS record holds more than its ciphertext")
  }

  /// Encrypts `bytes` and appends the records to `pendingOutput`. The handshake must have completed.
  ///
  /// - Returns: false if `bytes` was not encrypted because a renegotiation is waiting for the peer. The caller must
  ///   then retry after the next `receive`.
  @discardableResult
  package func encrypt(_ bytes: RawSpan) throws(TLSFailure) -> Bool {
    precondition(isHandshakeComplete, "TLS is asked to send before its handshake is over")
    guard !bytes.isEmpty else { return true }
    var count = 0
    needsInput = false
    let isEncrypted = bytes.withUnsafeBytes { SSL_write_ex(ssl, $0.baseAddress, $0.count, &count) == 1 }
    if !isEncrypted, needsInput { return false }
    guard isEncrypted, count == bytes.byteCount else { throw TLSFailure.latest(isHandshakeComplete: true) }
    return true
  }

  /// Appends a `close_notify` alert to `pendingOutput`. The alert lets the peer distinguish the end of the data from a
  /// truncation attack. Does nothing if the handshake is incomplete or the alert was already sent.
  package func sendCloseNotify() {
    guard isHandshakeComplete, SSL_get_shutdown(ssl) & SSL_SENT_SHUTDOWN == 0 else { return }
    _ = SSL_shutdown(ssl)
    ERR_clear_error()
  }

  private func continueHandshake() throws(TLSFailure) {
    ERR_clear_error()
    needsInput = false
    if SSL_do_handshake(ssl) == 1 {
      isHandshakeComplete = true
    } else if !needsInput {
      let failure = failure()
      if failure.cause == .notTLS, !context.plaintextResponse.isEmpty { pendingOutput = context.plaintextResponse }
      throw failure
    }
  }

  private func failure() -> TLSFailure {
    if let verificationFailure {
      ERR_clear_error()
      return verificationFailure
    }
    let latest = TLSFailure.latest(isHandshakeComplete: isHandshakeComplete)
    // A TLS 1.2 server reports a missing client certificate as `handshake_failure` (40), because the
    // `certificate_required` alert exists only in TLS 1.3.
    let isCertificateAlert = latest.cause == .alert(40) || latest.isLocalCertificateRejected
    return lacksClientCertificate && isCertificateAlert ? .clientCertificateRequired : latest
  }

  // MARK: Negotiated parameters

  /// The protocol version, such as `TLSv1.3`.
  package var version: String { String(cString: SSL_get_version(ssl)) }
  /// Whether a peer that does not speak TLS gets a plaintext response.
  package var respondsToPlaintext: Bool { !context.plaintextResponse.isEmpty }
  /// The cluster member names in the peer's certificate; nil if the peer presented no certificate. Unlike `peerName`,
  /// these are not host names.
  package var peerNames: CertifiedNames? { SSL_get0_peer_certificate(ssl).map { CertifiedNames(of: $0) } }
  /// Whether an earlier session was resumed, in which case no certificate was sent in this handshake.
  package var isResumed: Bool { SSL_session_reused(ssl) == 1 }

  /// The protocol negotiated by ALPN; nil if the server selected none.
  package var applicationProtocol: String? {
    var name: UnsafePointer<UInt8>?  // OpenSSL's own; copied below.
    var count: UInt32 = 0
    SSL_get0_alpn_selected(ssl, &name, &count)
    return name.map { String(decoding: UnsafeBufferPointer(start: $0, count: Int(count)), as: UTF8.self) }
  }

  /// Returns the stream that owns an `SSL` object, for use in OpenSSL callbacks.
  static func of(_ ssl: OpaquePointer?) -> TLSStream? {
    guard let owner = shim_owner(ssl) else { return nil }
    return Unmanaged<TLSStream>.fromOpaque(owner).takeUnretainedValue()
  }
}

/// A resumable TLS session, which lets a later connection to the same server skip most of the handshake.
package final class TLSTicket {
  /// The `SSL_SESSION`, owned by this object.
  fileprivate let session: OpaquePointer

  /// Takes ownership of the caller's reference to `session`.
  init(owning session: OpaquePointer) { self.session = session }

  deinit { SSL_SESSION_free(session) }
}

/// A custom OpenSSL BIO that reads from and writes to the buffers of a `TLSStream` instead of a socket.
private enum StreamBIO {
  /// The BIO's method table. Guarded by: immutability after initialization. It is never freed.
  nonisolated(unsafe) static let method: OpaquePointer = {
    guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire") else {
      fatalError("OpenSSL has no memory")
    }
    BIO_meth_set_read_ex(method, read)
    BIO_meth_set_write_ex(method, write)
    BIO_meth_set_ctrl(method, control)
    return method
  }()

  private static func stream(_ bio: OpaquePointer?) -> TLSStream {
    Unmanaged<TLSStream>.fromOpaque(BIO_get_data(bio)).takeUnretainedValue()
  }

  private static let read:
    @convention(c) (OpaquePointer?, UnsafeMutablePointer<CChar>?, Int, UnsafeMutablePointer<Int>?) -> Int32 = {
      bio, target, capacity, transferred in
      let stream = stream(bio)
      let count = min(capacity, stream.input.count)
      shim_clear_retry(bio)
      guard count > 0 else {
        stream.needsInput = true
        shim_retry_read(bio)
        return 0
      }
      // Both buffers are valid for the duration of this callback.
      UnsafeMutableRawPointer(target!).copyMemory(from: stream.input.baseAddress!, byteCount: count)
      stream.input = UnsafeRawBufferPointer(rebasing: stream.input[count...])
      transferred!.pointee = count
      return 1
    }

  private static let write:
    @convention(c) (OpaquePointer?, UnsafePointer<CChar>?, Int, UnsafeMutablePointer<Int>?) -> Int32 = {
      bio, source, count, transferred in
      stream(bio).pendingOutput.append(contentsOf: UnsafeRawBufferPointer(start: source, count: count))
      transferred!.pointee = count
      return 1
    }

  private static let control: @convention(c) (OpaquePointer?, Int32, Int, UnsafeMutableRawPointer?) -> Int = {
    _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0
  }
}
