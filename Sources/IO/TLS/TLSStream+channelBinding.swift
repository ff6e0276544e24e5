import COpenSSL

extension TLSStream {
  /// The `tls-server-end-point` channel binding (RFC 5929, section 4.1): the hash of the peer's certificate. It uses
  /// the hash function of the certificate's signature algorithm, except that SHA-256 replaces MD5 and SHA-1.
  ///
  /// It is nil if the peer sent no certificate, or if the signature algorithm has no single hash function, as with
  /// Ed25519.
  package var peerCertificateHash: [UInt8]? {
    defer { ERR_clear_error() }
    var algorithm = NID_undef
    guard let certificate = SSL_get0_peer_certificate(ssl),
      X509_get_signature_info(certificate, &algorithm, nil, nil, nil) == 1, algorithm != NID_undef,
      let function = EVP_get_digestbyname(OBJ_nid2sn([NID_md5, NID_sha1].contains(algorithm) ? NID_sha256 : algorithm))
    else { return nil }
    var hash = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    return X509_digest(certificate, function, &hash, &count) == 1 ? Array(hash.prefix(Int(count))) : nil
  }
}
