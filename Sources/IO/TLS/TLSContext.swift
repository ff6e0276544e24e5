import COpenSSL

/// The TLS configuration shared by many connections (an `SSL_CTX`): the trust store, the local certificate and the ALPN
/// protocols.
///
/// Guarded by: OpenSSL's own locks; the context is fully configured before it is shared.
package final class TLSContext: @unchecked Sendable {
  /// The `SSL_CTX`, owned by this object. Each connection holds its own reference.
  let pointer: OpaquePointer
  /// The ALPN protocols in wire format: each name is preceded by its length in one byte.
  private let protocols: [UInt8]
  /// The cache of server certificate chains that this context has recently verified.
  fileprivate let verifiedChains = VerifiedChainCache()
  /// Whether a client checks the host name. If false, it accepts a trusted certificate for any host.
  fileprivate var verifiesHostName = true
  /// The unencrypted response that a server sends to a client that does not speak TLS. If it is empty, no such response
  /// is sent.
  private(set) var plaintextResponse: [UInt8] = []

  /// Returns a client context.
  ///
  /// - Parameters:
  ///   - trustStore: the trust store for server certificates. Nil disables verification, so any peer can impersonate
  ///     the server.
  ///   - identity: the client certificate, presented to servers that request one.
  ///   - protocols: the ALPN protocols to offer, most preferred first, such as `http/1.1`.
  package static func client(
    trusting trustStore: TLSTrustStore?, as identity: TLSIdentity? = nil, verifiesHostName: Bool = true,
    protocols: [String] = ["http/1.1"]
  ) throws(TLSFailure) -> TLSContext {
    let context = TLSContext(TLS_client_method(), protocols)
    defer { withExtendedLifetime(trustStore) {} }
    context.verifiesHostName = verifiesHostName
    try context.useIdentity(identity)
    context.protocols.withUnsafeBufferPointer {
      _ = SSL_CTX_set_alpn_protos(context.pointer, $0.baseAddress, UInt32($0.count))
    }
    context.collectSessionTickets()
    if identity == nil {
      SSL_CTX_set_client_cert_cb(context.pointer) { ssl, _, _ in
        TLSStream.of(ssl)?.lacksClientCertificate = true
        return 0
      }
    } else {
      // Enable post-handshake authentication (RFC 8446, section 4.6.2). A server that requires a client certificate
      // only for some URL paths requests it after the handshake, once it has read the HTTP request.
      SSL_CTX_set_post_handshake_auth(context.pointer, 1)
    }
    if let trustStore {
      SSL_CTX_set1_cert_store(context.pointer, trustStore.store)
      SSL_CTX_set_verify(context.pointer, SSL_VERIFY_PEER, nil)
      SSL_CTX_set_cert_verify_callback(context.pointer, verifyServerCertificate, nil)
    } else {
      SSL_CTX_set_verify(context.pointer, SSL_VERIFY_NONE, nil)
      // A caller that disables verification is assumed to prefer compatibility, so legacy servers that lack secure
      // renegotiation (RFC 5746) are allowed too.
      shim_allow_old_servers(context.pointer)
    }
    return context
  }

  /// Returns a server context.
  ///
  /// - Parameters:
  ///   - clientCAs: the trust store for client certificates (mTLS). If nil, no client certificate is requested.
  ///   - requiresClientCertificate: whether to reject clients without a certificate; ignored if `clientCAs` is nil. A
  ///     certificate that a client does present must be valid either way.
  ///   - plaintextResponse: the unencrypted response for a client that does not speak TLS.
  package static func server(
    as identity: TLSIdentity, trusting clientCAs: TLSTrustStore? = nil, requiresClientCertificate: Bool = true,
    protocols: [String] = ["http/1.1"], plaintextResponse: [UInt8] = []
  ) throws(TLSFailure) -> TLSContext {
    let context = TLSContext(TLS_server_method(), protocols)
    defer { withExtendedLifetime(clientCAs) {} }
    context.plaintextResponse = plaintextResponse
    shim_refuse_renegotiation(context.pointer)
    // Send the certificate chain exactly as configured. Without this mode, OpenSSL would try to build the chain from
    // the trust store at each handshake.
    shim_set_mode(context.pointer, Int(SSL_MODE_NO_AUTO_CHAIN))
    // Restrict TLS 1.2 to the kinds of cipher suites that TLS 1.3 kept: ephemeral key exchange with AEAD.
    SSL_CTX_set_cipher_list(context.pointer, "ECDHE+AESGCM:ECDHE+CHACHA20")
    // Disable OpenSSL's internal session cache, which would double the cost of a resumed connection. Resumption uses
    // stateless session tickets instead.
    shim_set_session_cache(context.pointer, Int(SSL_SESS_CACHE_SERVER | SSL_SESS_CACHE_NO_INTERNAL))
    try context.useIdentity(identity)
    // An unretained pointer is safe: each connection retains this context, so the context outlives every callback.
    SSL_CTX_set_alpn_select_cb(context.pointer, alpnSelectCallback, Unmanaged.passUnretained(context).toOpaque())
    // OpenSSL requires a session ID context to resume sessions when client certificates are verified. Its value is
    // arbitrary.
    var sessionIDContext = Array("ignareo".utf8)
    SSL_CTX_set_session_id_context(context.pointer, &sessionIDContext, UInt32(sessionIDContext.count))
    if let clientCAs {
      SSL_CTX_set1_cert_store(context.pointer, clientCAs.store)
      let requireFlag = requiresClientCertificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0
      SSL_CTX_set_verify(context.pointer, SSL_VERIFY_PEER | requireFlag, nil)
      // Advertise the acceptable CA names. Without them, a browser would ask its user to choose among all installed
      // client certificates.
      for caCertificate in clientCAs.certificates { SSL_CTX_add_client_CA(context.pointer, caCertificate.pointer) }
    }
    return context
  }

  private init(_ method: OpaquePointer?, _ names: [String]) {
    guard let pointer = SSL_CTX_new(method) else { fatalError("OpenSSL has no memory for a context") }
    self.pointer = pointer
    protocols = names.flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
    shim_set_least_version(pointer, TLS1_2_VERSION)
    // This mode frees a connection's 34 KB of buffers while it is idle.
    shim_set_mode(pointer, Int(SSL_MODE_RELEASE_BUFFERS))
    shim_refuse_compression(pointer)
  }

  deinit { SSL_CTX_free(pointer) }

  private func useIdentity(_ identity: TLSIdentity?) throws(TLSFailure) {
    guard let identity else { return }
    defer { withExtendedLifetime(identity) {} }
    ERR_clear_error()
    let succeeded =
      SSL_CTX_use_certificate(pointer, identity.certificates[0].pointer) == 1
      && SSL_CTX_use_PrivateKey(pointer, identity.key.pointer) == 1
      && identity.certificates.dropFirst().allSatisfy { shim_add_chain_certificate(pointer, $0.pointer) == 1 }
    guard succeeded else { throw TLSFailure(.localCertificate, TLSFailure.latest(isHandshakeComplete: false).text) }
  }

  /// The maximum length of `TLSStream.tickets`. A server may send any number of session tickets, so those that arrive
  /// while the array is full are dropped.
  private static let maxTickets = 16

  /// Makes OpenSSL append new session tickets to `TLSStream.tickets` instead of caching them itself. Only the stream's
  /// owner knows which server a ticket belongs to.
  private func collectSessionTickets() {
    shim_set_session_cache(pointer, Int(SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL))
    SSL_CTX_sess_set_new_cb(pointer) { ssl, session in
      guard let stream = TLSStream.of(ssl), stream.tickets.count < TLSContext.maxTickets, let session else { return 0 }
      stream.tickets.append(TLSTicket(owning: session))
      return 1
    }
  }

  /// Returns the name and length of this server's most preferred ALPN protocol among those that the client offered, or
  /// nil if none matches. The pointer points into `offered`, which OpenSSL keeps valid until it has copied the
  /// selection.
  fileprivate func selectProtocol(among offered: UnsafeBufferPointer<UInt8>) -> (UnsafePointer<UInt8>, UInt8)? {
    protocols.withUnsafeBufferPointer { supported in
      var chosen: UnsafeMutablePointer<UInt8>?  // Points into `supported`: valid within this closure.
      var count: UInt8 = 0
      let result = SSL_select_next_proto(
        &chosen, &count, supported.baseAddress, UInt32(supported.count), offered.baseAddress, UInt32(offered.count))
      guard result == OPENSSL_NPN_NEGOTIATED,
        let range = offered.firstRange(of: UnsafeBufferPointer(start: chosen, count: Int(count)))
      else { return nil }
      return (offered.baseAddress! + range.lowerBound, count)
    }
  }
}

/// The callback with which a client verifies the server's certificate. It first verifies the chain, unless
/// `verifiedChains` has cached it. If the stream expects a cluster member, it then checks the member name. For any
/// other stream it checks the host name, provided that `verifiesHostName` is set.
private let verifyServerCertificate: @convention(c) (OpaquePointer?, UnsafeMutableRawPointer?) -> Int32 = {
  storeContext, _ in
  guard let stream = TLSStream.of(shim_connection(storeContext)), let host = stream.peerName else { return 0 }
  guard stream.context.verifiedChains.isValid(storeContext, verify: { X509_verify_cert(storeContext) == 1 }) else {
    let code = X509_STORE_CTX_get_error(storeContext)
    stream.verificationFailure = TLSFailure(
      .certificate(code), String(cString: X509_verify_cert_error_string(Int(code))))
    return 0
  }
  let certificate = X509_STORE_CTX_get0_cert(storeContext)
  if let member = stream.member {
    stream.verificationFailure = CertifiedNames.mismatch(of: certificate, for: member)
  } else if stream.context.verifiesHostName {
    stream.verificationFailure = TLSPeerName.mismatch(of: certificate, for: host)
  }
  guard stream.verificationFailure == nil else {
    X509_STORE_CTX_set_error(storeContext, X509_V_ERR_HOSTNAME_MISMATCH)
    return 0
  }
  return 1
}

private let alpnSelectCallback: SSL_CTX_alpn_select_cb_func = {
  _, chosen, chosenCount, offered, offeredCount, context in
  // The `TLSStream` in this handshake retains the context, so the pointer is valid.
  let context = Unmanaged<TLSContext>.fromOpaque(context!).takeUnretainedValue()
  let names = UnsafeBufferPointer(start: offered, count: Int(offeredCount))
  guard let (name, count) = context.selectProtocol(among: names) else { return SSL_TLSEXT_ERR_ALERT_FATAL }
  chosen?.pointee = name
  chosenCount?.pointee = count
  return SSL_TLSEXT_ERR_OK
}
