/// A request's `Accept-Encoding` field (RFC 9110, section 12.5.3), interpreted for a decoder that supports only `gzip`
/// and `deflate`.
package struct AcceptedCodings {
  /// The field value with the unsupported codings removed; empty if none remain.
  package let supportedFieldValue: String
  /// Whether the request accepts `br` or `zstd` but neither `gzip` nor `deflate`.
  package let requiresUnsupportedCoding: Bool

  /// Returns nil if the request has no `Accept-Encoding` field.
  package init?(_ headers: HTTPHeaders) {
    guard let field = headers["accept-encoding"] else { return nil }
    var kept: [Substring] = []
    var acceptableCodings: Set<String> = []
    for member in field.split(separator: ",") {
      let trimmed = member.drop { $0 == " " || $0 == "\t" }
      let name = trimmed.prefix { $0 != ";" && $0 != " " && $0 != "\t" }.lowercased()
      if Self.isSupported(name) || name == "identity" { kept.append(trimmed) }
      if !Self.hasZeroWeight(trimmed) { acceptableCodings.insert(name) }
    }
    supportedFieldValue = kept.joined(separator: ", ")
    requiresUnsupportedCoding =
      !acceptableCodings.isDisjoint(with: ["br", "zstd"]) && !acceptableCodings.contains(where: Self.isSupported)
  }

  private static func isSupported(_ name: String) -> Bool { ["gzip", "x-gzip", "deflate"].contains(name) }

  /// Returns whether the list member has a weight of zero, as in `br;q=0`, which means "not acceptable".
  private static func hasZeroWeight(_ member: Substring) -> Bool {
    guard let equals = member.lastIndex(of: "=") else { return false }
    return member[equals...].dropFirst().allSatisfy { $0 == "0" || $0 == "." || $0 == " " }
  }

  /// Returns the `Accept-Encoding` value to send when this process decompresses the response itself. A caller that
  /// copies its headers from a browser lists codings that are not supported here, such as `br`. They are removed so
  /// that the server does not choose one of them.
  package static func fieldValue(from headers: HTTPHeaders) -> String {
    guard let accepted = AcceptedCodings(headers), !accepted.supportedFieldValue.isEmpty else { return "gzip, deflate" }
    return accepted.supportedFieldValue
  }
}
