import DNS
import Glibc

extension Resolver {
  /// Whether the text of a failed lookup says that the name has no address, as opposed to that no name server helped.
  package static func statesNoAddress(_ text: String) -> Bool {
    let causes = [LookupFailure.noSuchName, .noAddress, .invalidName].map(\.description)
    return (causes + [String(cString: gai_strerror(EAI_NONAME))]).contains { text.hasSuffix($0) }
  }
}
