/// The outcome of a lookup, and how long it may be reused.
package struct Resolution: Equatable, Sendable {
  /// At least one address, in order of preference.
  package let result: Result<[IPBytes], LookupFailure>
  package let ttl: Duration

  package init(_ result: Result<[IPBytes], LookupFailure>, ttl: Duration) { (self.result, self.ttl) = (result, ttl) }

  package init(_ failure: LookupFailure) { self.init(.failure(failure), ttl: DNSLimits.failureTTL) }
}

package enum LookupFailure: Error, Equatable, Sendable, CustomStringConvertible {
  case invalidName, noSuchName, noAddress, serverFailure, refused, malformed, unreachable, timeout
  /// `getaddrinfo` failed, for this reason.
  case system(String)
  /// This process lacks a resource. It says nothing about the name, and is never cached.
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

  /// Whether a name server has stated that there is no address.
  var isDefinite: Bool { self == .noSuchName || self == .noAddress }
}
