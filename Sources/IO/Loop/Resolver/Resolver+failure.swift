import DNS
import Glibc

extension Resolver {
  /// Returns whether a lookup's error message means that the name has no address (NXDOMAIN, NODATA or an invalid name),
  /// as opposed to a timeout or a name server failure.
  package static func indicatesNoAddress(_ text: String) -> Bool {
    let causes = [LookupFailure.noSuchName, .noAddress, .invalidName].map(\.description)
    return (causes + [String(cString: gai_strerror(EAI_NONAME))]).contains { text.hasSuffix($0) }
  }
}
