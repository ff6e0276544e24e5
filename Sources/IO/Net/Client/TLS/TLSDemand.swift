/// The TLS settings of a request: its trust roots and client certificate. Requests with equal settings share TLS
/// contexts, connections and session tickets.
struct TLSDemand: Hashable, Sendable {
  /// The source of the CA certificates that the server's certificate is verified against.
  enum Believed: Hashable, Sendable {
    /// Certificate verification is disabled.
    case anybody
    case file(String)
    case text(String)
    /// Verification is required, but no CA certificates are available.
    case nobody
  }

  var believed: Believed
  /// The client certificate and its private key, in PEM format.
  var certificate: String?

  init(_ request: HTTPClientRequest, _ configuration: HTTPClientConfiguration) {
    certificate = request.clientCertificate
    if !request.verifiesTLS {
      believed = .anybody
    } else if let text = request.authorities {
      believed = .text(text)
    } else {
      believed = configuration.authoritiesFile.map { .file($0) } ?? .nobody
    }
  }
}
