/// The result of a host name lookup, and how long it may be cached.
package struct Resolution: Equatable, Sendable {
  /// The addresses in order of preference, or the failure. A success has at least one address.
  package let result: Result<[IPBytes], LookupFailure>
  package let ttl: Duration

  package init(_ result: Result<[IPBytes], LookupFailure>, ttl: Duration) {
    self.result = result
    self.ttl = ttl
  }

  package init(_ failure: LookupFailure) { self.init(.failure(failure), ttl: DNSLimits.failureTTL) }
}

/// The reason that a host name lookup failed.
package enum LookupFailure: Error, Equatable, Sendable, CustomStringConvertible {
  case invalidName, noSuchName, noAddress, serverFailure, refused, malformed, unreachable, timeout
  /// `getaddrinfo` failed with this message.
  case system(String)
  /// This process ran out of a resource, which the message describes. The failure is unrelated to the host name, so it
  /// is never cached.
  case exhausted(String)

  package var description: String {
    switch self {
    case .invalidName: "not a valid DNS name (labels have 1 to 63 characters, the name at most 253)"
    case .noSuchName: "no such host (NXDOMAIN)"
    case .noAddress: "the name has no A or AAAA record"
    case .serverFailure: "the name server could not resolve it (SERVFAIL)"
    case .refused: "the name server refused the query (REFUSED)"
    case .malformed: "the name server sent a malformed response"
    case .unreachable: "no name server is reachable; check /etc/resolv.conf"
    case .timeout: "no response from the name server"
    case .system(let reason), .exhausted(let reason): reason
    }
  }

  /// Whether a name server has stated that the name does not exist (NXDOMAIN) or has no address record (NODATA).
  var isNegativeResponse: Bool { self == .noSuchName || self == .noAddress }
}
