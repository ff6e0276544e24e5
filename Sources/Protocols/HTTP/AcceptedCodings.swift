/// A request's `Accept-Encoding` field (RFC 9110, section 12.5.3), interpreted for a decoder that supports only `gzip`
/// and `deflate`.
package struct AcceptedCodings {
  /// The field value with only its `gzip`, `x-gzip`, `deflate` and `identity` items; empty if it has none of these.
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

  /// Returns whether one item of the field's comma-separated list has a weight of zero, as in `br;q=0`. That weight
  /// means "not acceptable".
  private static func hasZeroWeight(_ member: Substring) -> Bool {
    guard let equals = member.lastIndex(of: "=") else { return false }
    return member[equals...].dropFirst().allSatisfy { $0 == "0" || $0 == "." || $0 == " " }
  }

  /// Returns the `Accept-Encoding` value to send when this process will decompress the response.
  ///
  /// Request headers that were copied from a browser list unsupported codings, such as `br`. Those codings are removed
  /// so that the server does not choose one. The result is `gzip, deflate` if no coding remains or `headers` has no
  /// such field.
  package static func fieldValue(from headers: HTTPHeaders) -> String {
    guard let accepted = AcceptedCodings(headers), !accepted.supportedFieldValue.isEmpty else { return "gzip, deflate" }
    return accepted.supportedFieldValue
  }
}
