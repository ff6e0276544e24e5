import HTTP
import JSON

/// The host and port that an absolute URL names, for keys and reports.
///
/// The host keeps its spelling, since users change its limit by that name. The URL need not be valid: its task is
/// accepted, and fails on the node.
package struct URLDestination {
  private static let placeholderStart = Array("{{".utf8)

  /// Without a trailing dot; an IPv6 address has its brackets.
  package let host: ArraySlice<UInt8>
  package let port: UInt16
  /// The index after the host and port in the URL.
  package let endIndex: Int

  /// Nil if the URL has no host, or a placeholder in it.
  package init?(_ url: ArraySlice<UInt8>) {
    guard let authority = URLAuthority(ofURL: url) else { return nil }
    host = authority.host.last == UInt8(ascii: ".") ? authority.host.dropLast() : authority.host
    guard !host.isEmpty, !host.contains(UInt8(ascii: "{")) || host.firstMatch(of: Self.placeholderStart) == nil else {
      return nil
    }
    port = authority.port ?? (url.prefix(5).last.map { $0 | 0x20 } == UInt8(ascii: "s") ? 443 : 80)
    endIndex = authority.endIndex
  }

  package init?(_ url: String) { self.init(Array(url.utf8)[...]) }

  /// The host in lower case.
  package var name: String { String(decoding: host, as: UTF8.self).lowercased() }
}
