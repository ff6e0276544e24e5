import COpenSSL

/// One connection's TLS as a machine: what the peer sent goes in, clear text and what is to be sent come out. It has no
/// socket, and it waits for nobody.
///
/// Guarded by: whoever owns the connection, one thread at a time.
package final class TLSStream {
  /// Room that `receive` needs for what it unpacks, besides as many bytes as come in: a record that had come in part.
  package static let recordBytes = 16_384 + 512
  /// With TLS 1.2, some servers ask for a certificate late, and begin anew for that.
  private static let mostRenegotiations = 3

  /// Owned by this object, and valid as long as it lives.
  let ssl: OpaquePointer
  let context: TLSContext
  /// Whom the peer must prove to be, for a client that asks for that.
  let peerName: String?
  /// The member of the cluster that it must be instead, whatever its host is called.
  let member: String?
  /// What came in, while `receive` lasts; OpenSSL reads from here. Valid for that call alone.
  fileprivate var input = UnsafeRawBufferPointer(start: nil, count: 0)
  /// OpenSSL has asked for more than there was, and goes on with what comes next. (What it says itself of a call that
  /// did not succeed depends on errors that others on this thread have left behind.)
  fileprivate var isStarved = false
  /// To be sent to the peer as it is; the owner takes it out.
  package var sealed: [UInt8] = []
  /// The handshake is over: both sides may speak.
  package private(set) var isOpen = false
  /// The peer has said that it sends no more.
  package private(set) var peerHasEnded = false
  /// Why its certificate was refused.
  var refusal: TLSFailure?
  /// The server has asked for a certificate, and this side has none.
  var lacksCertificate = false
  /// Sessions that the server gave to go on with later; the owner takes them out.
  package var tickets: [TLSTicket] = []

  /// A client's side: begins with a greeting in `sealed`.
  ///
  /// - Parameters:
  ///   - host: a name in its ASCII form or an IP address; whom the certificate must be for, if the context checks that.
  ///   - member: the member of a cluster that the certificate must be for instead.
  ///   - ticket: of an earlier connection to the same server, made with the same context.
  package convenience init(
    to host: String, _ context: TLSContext, member: String? = nil, resuming ticket: TLSTicket? = nil
  ) {
    self.init(context, peerName: host, member: member)
    SSL_set_connect_state(ssl)
    // RFC 6066, section 3: addresses are no server names, and a name has no dot behind it.
    if !TLSPeerName.isAddress(host) { shim_set_server_name(ssl, host.hasSuffix(".") ? String(host.dropLast()) : host) }
    if let ticket { SSL_set_session(ssl, ticket.session) }
    try? shakeHands()
  }

  /// A server's side.
  package convenience init(accepting context: TLSContext) {
    self.init(context, peerName: nil)
    SSL_set_accept_state(ssl)
  }

  private init(_ context: TLSContext, peerName: String?, member: String? = nil) {
    guard let ssl = SSL_new(context.pointer), let wire = BIO_new(Wire.method) else {
      fatalError("OpenSSL has no memory for a connection")
    }
    (self.ssl, self.context, self.peerName, self.member) = (ssl, context, peerName, member)
    // Unretained: this object frees what keeps the pointers.
    let owner = Unmanaged.passUnretained(self).toOpaque()
    BIO_set_data(wire, owner)
    BIO_set_init(wire, 1)
    SSL_set_bio(ssl, wire, wire)
    shim_set_owner(ssl, owner)
  }

  deinit {
    // Else OpenSSL takes the session for one that was broken off, and its tickets are worth nothing.
    SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN)
    SSL_free(ssl)
  }

  // MARK: Bytes

  /// Reads what came. What it holds for the owner is written to `clear`; what it makes necessary to send, to `sealed`.
  ///
  /// - Parameter clear: with room for as many bytes as `bytes` has, and `recordBytes`.
  /// - Returns: how many bytes of `clear` are filled.
  package func receive(
    _ bytes: UnsafeRawBufferPointer, into clear: UnsafeMutableRawBufferPointer
  ) throws(TLSFailure) -> Int {
    input = bytes
    defer { input = UnsafeRawBufferPointer(start: nil, count: 0) }
    if !isOpen {
      try shakeHands()
      guard isOpen else { return 0 }
    }
    var filled = 0
    while filled < clear.count {
      var count = 0
      isStarved = false
      // Each call reads one record, and `clear` has room for all that can come of one `bytes`.
      if SSL_read_ex(ssl, clear.baseAddress! + filled, clear.count - filled, &count) == 1 {
        filled += count
        // Another read would allocate a record buffer only to find no input.
        guard input.isEmpty, SSL_has_pending(ssl) == 0, SSL_in_init(ssl) == 0 else { continue }
        // Reading a session ticket allocates a write buffer, which an idle connection would keep. Freeing is safe only
        // here, between records (CVE-2024-4741).
        SSL_free_buffers(ssl)
        return filled
      } else if isStarved {
        guard SSL_in_init(ssl) == 0 || shim_renegotiations(ssl) <= Self.mostRenegotiations else {
          throw TLSFailure(.other, "it renegotiates TLS too often")
        }
        return filled
      } else if SSL_get_shutdown(ssl) & SSL_RECEIVED_SHUTDOWN != 0, SSL_in_init(ssl) == 0 {
        // Behind a fatal alert, which is no end of an answer, nothing but a new handshake would be possible.
        peerHasEnded = true
        return filled
      } else {
        throw failure()
      }
    }
    preconditionFailure("a TLS record holds more than its ciphertext")
  }

  /// Makes `sealed` of bytes that the owner wants to send. After the handshake only.
  ///
  /// - Returns: false where the server is just beginning its TLS anew: the bytes wait for what comes of it.
  @discardableResult
  package func seal(_ bytes: RawSpan) throws(TLSFailure) -> Bool {
    precondition(isOpen, "TLS is asked to send before its handshake is over")
    guard !bytes.isEmpty else { return true }
    var count = 0
    isStarved = false
    let isSealed = bytes.withUnsafeBytes { SSL_write_ex(ssl, $0.baseAddress, $0.count, &count) == 1 }
    if !isSealed, isStarved { return false }
    guard isSealed, count == bytes.byteCount else { throw TLSFailure.latest(isOpen: true) }
    return true
  }

  /// Tells the peer that no more comes; without it, an answer could have been cut short by anybody.
  package func end() {
    guard isOpen, SSL_get_shutdown(ssl) & SSL_SENT_SHUTDOWN == 0 else { return }
    _ = SSL_shutdown(ssl)
    ERR_clear_error()
  }

  private func shakeHands() throws(TLSFailure) {
    ERR_clear_error()
    isStarved = false
    if SSL_do_handshake(ssl) == 1 {
      isOpen = true
    } else if !isStarved {
      let failure = failure()
      if failure.cause == .notTLS, !context.answerToOthers.isEmpty { sealed = context.answerToOthers }
      throw failure
    }
  }

  private func failure() -> TLSFailure {
    if let refusal {
      ERR_clear_error()
      return refusal
    }
    let latest = TLSFailure.latest(isOpen: isOpen)
    // TLS 1.2 has no alert of its own for it.
    let isMeant = latest.cause == .alert(40) || latest.refusesOwnCertificate
    return lacksCertificate && isMeant ? .lacksCertificate : latest
  }

  // MARK: What was agreed on

  /// `TLSv1.3`.
  package var version: String { String(cString: SSL_get_version(ssl)) }
  /// Whether a peer that speaks no TLS gets an answer.
  package var answersOthers: Bool { !context.answerToOthers.isEmpty }
  /// Whom the certificate is for that the peer has shown; nil: it has shown none.
  package var peerNames: CertifiedNames? { SSL_get0_peer_certificate(ssl).map { CertifiedNames(of: $0) } }
  /// Whether an earlier session went on, so that no certificate was shown.
  package var isResumed: Bool { SSL_session_reused(ssl) == 1 }

  /// What both sides speak now, as ALPN says it; nil where the server does not say.
  package var applicationProtocol: String? {
    var name: UnsafePointer<UInt8>?  // OpenSSL's own; copied below.
    var count: UInt32 = 0
    SSL_get0_alpn_selected(ssl, &name, &count)
    return name.map { String(decoding: UnsafeBufferPointer(start: $0, count: Int(count)), as: UTF8.self) }
  }

  static func of(_ ssl: OpaquePointer?) -> TLSStream? {
    guard let owner = shim_owner(ssl) else { return nil }
    return Unmanaged<TLSStream>.fromOpaque(owner).takeUnretainedValue()
  }
}

/// A session of a server's, with which a later connection to it is spared most of the handshake.
package final class TLSTicket {
  /// Owned by this object.
  fileprivate let session: OpaquePointer

  /// Takes the reference over.
  init(owning session: OpaquePointer) { self.session = session }

  deinit { SSL_SESSION_free(session) }
}

/// Where OpenSSL reads and writes instead of a socket: the fields of a `TLSStream`.
private enum Wire {
  /// Guarded by: never changed once it is made, and never freed.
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
      bio, target, room, taken in
      let stream = stream(bio)
      let count = min(room, stream.input.count)
      shim_clear_retry(bio)
      guard count > 0 else {
        stream.isStarved = true
        shim_retry_read(bio)
        return 0
      }
      // Guarded by: both are valid for the call in which OpenSSL asks.
      UnsafeMutableRawPointer(target!).copyMemory(from: stream.input.baseAddress!, byteCount: count)
      stream.input = UnsafeRawBufferPointer(rebasing: stream.input[count...])
      taken!.pointee = count
      return 1
    }

  private static let write:
    @convention(c) (OpaquePointer?, UnsafePointer<CChar>?, Int, UnsafeMutablePointer<Int>?) -> Int32 = {
      bio, source, count, taken in
      stream(bio).sealed.append(contentsOf: UnsafeRawBufferPointer(start: source, count: count))
      taken!.pointee = count
      return 1
    }

  private static let control: @convention(c) (OpaquePointer?, Int32, Int, UnsafeMutableRawPointer?) -> Int = {
    _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0
  }
}
