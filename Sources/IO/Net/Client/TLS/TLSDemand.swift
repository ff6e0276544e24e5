/// What a request wants of TLS. Those that want the same share contexts, connections and tickets.
struct TLSDemand: Hashable, Sendable {
  enum Believed: Hashable, Sendable {
    /// Nobody is asked who the server is.
    case anybody
    case file(String)
    case text(String)
    /// Somebody should be asked, and there are no authorities.
    case nobody
  }

  var believed: Believed
  /// The client's certificate and key, as text.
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
