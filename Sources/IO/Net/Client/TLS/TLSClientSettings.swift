/// The TLS settings of a request: its trust roots and client certificate. Requests with equal settings share TLS
/// contexts, connections and session tickets.
struct TLSClientSettings: Hashable, Sendable {
  /// The source of the CA certificates that the server's certificate is verified against.
  enum TrustRoots: Hashable, Sendable {
    /// Certificate verification is disabled.
    case noVerification
    // The path of a PEM bundle.
    case file(String)
    // The contents of a PEM bundle.
    case text(String)
    /// Verification is required, but no CA certificates are available.
    case unavailable
  }

  var trustRoots: TrustRoots
  /// The client certificate and its private key, in PEM format.
  var certificate: String?

  init(_ request: HTTPClientRequest, _ configuration: HTTPClientConfiguration) {
    certificate = request.clientCertificate
    if !request.verifiesTLS {
      trustRoots = .noVerification
    } else if let text = request.caBundle {
      trustRoots = .text(text)
    } else {
      trustRoots = configuration.caFile.map { .file($0) } ?? .unavailable
    }
  }
}
