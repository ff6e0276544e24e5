import HTTP
import JSON

/// The host and port of an absolute URL, extracted for rate limit keys and reports.
///
/// The host keeps the spelling that it has in the URL, because a user who changes a host's rate limit names the host in
/// that spelling. The URL need not be valid: the coordinator accepts a task with an invalid URL, and the task then
/// fails on the node.
package struct URLDestination {
  private static let placeholderStart = Array("{{".utf8)

  /// The host without a trailing dot. An IPv6 address keeps its brackets.
  package let host: ArraySlice<UInt8>
  package let port: UInt16
  /// The index in the URL just past the host and port.
  package let endIndex: Int

  /// Returns nil if the URL has no host, or if the host contains a `{{` template placeholder.
  package init?(_ url: ArraySlice<UInt8>) {
    guard let authority = URLAuthority(ofURL: url) else { return nil }
    host = authority.host.last == UInt8(ascii: ".") ? authority.host.dropLast() : authority.host
    guard !host.isEmpty, !host.contains(UInt8(ascii: "{")) || host.firstMatch(of: Self.placeholderStart) == nil else {
      return nil
    }
    // The default port is 443 if the fifth character is the `s` of `https`, in either case.
    port = authority.port ?? (url.prefix(5).last.map { $0 | 0x20 } == UInt8(ascii: "s") ? 443 : 80)
    endIndex = authority.endIndex
  }

  package init?(_ url: String) { self.init(Array(url.utf8)[...]) }

  /// The host in lowercase.
  package var name: String { String(decoding: host, as: UTF8.self).lowercased() }
}
