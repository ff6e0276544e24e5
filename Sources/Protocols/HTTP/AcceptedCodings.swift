/// A request's `Accept-Encoding` field (RFC 9110, section 12.5.3), interpreted for a decoder that supports only `gzip`
/// and `deflate`.
package struct AcceptedCodings {
  /// The field value with the unsupported codings removed; empty if none remain.
  package let readable: String
  /// Whether the request accepts `br` or `zstd` but neither `gzip` nor `deflate`.
  package let wantsOther: Bool

  /// Returns nil if the request has no `Accept-Encoding` field.
  package init?(_ headers: HTTPHeaders) {
    guard let field = headers["accept-encoding"] else { return nil }
    var (kept, names): ([Substring], Set<String>) = ([], [])
    for member in field.split(separator: ",") {
      let trimmed = member.drop { $0 == " " || $0 == "\t" }
      let name = trimmed.prefix { $0 != ";" && $0 != " " && $0 != "\t" }.lowercased()
      if Self.isReadable(name) || name == "identity" { kept.append(trimmed) }
      if !Self.isRefused(trimmed) { names.insert(name) }
    }
    readable = kept.joined(separator: ", ")
    wantsOther = !names.isDisjoint(with: ["br", "zstd"]) && !names.contains(where: Self.isReadable)
  }

  private static func isReadable(_ name: String) -> Bool { ["gzip", "x-gzip", "deflate"].contains(name) }

  /// Returns whether the list member has a weight of zero, as in `br;q=0`, which means "not acceptable".
  private static func isRefused(_ member: Substring) -> Bool {
    guard let equals = member.lastIndex(of: "=") else { return false }
    return member[equals...].dropFirst().allSatisfy { $0 == "0" || $0 == "." || $0 == " " }
  }

  /// Returns the `Accept-Encoding` value to send when this process decompresses the response. A field copied from a
  /// browser lists codings that are not supported here; removing them ensures that the response can be decoded.
  package static func asked(by headers: HTTPHeaders) -> String {
    guard let own = AcceptedCodings(headers), !own.readable.isEmpty else { return "gzip, deflate" }
    return own.readable
  }
}
