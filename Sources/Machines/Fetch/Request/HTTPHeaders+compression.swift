package import HTTP

extension HTTPHeaders {
  /// Whether the client may ask for compression and decompress the response. False if the request has a range or
  /// accepts only `identity`. The client chooses the codings itself, because users copy `Accept-Encoding` from
  /// browsers.
  package var acceptCompression: Bool {
    if isEmpty { return true }
    // A range of a compressed body cannot be decompressed.
    if contains("range") { return false }
    guard let field = self["accept-encoding"] else { return true }
    return field.split(separator: ",").contains { coding in
      let parts = coding.lowercased().filter { $0 != " " && $0 != "\t" }.split(separator: ";")
      let isRefused = parts.dropFirst().contains {
        $0.hasPrefix("q=0") && $0.dropFirst(2).allSatisfy { "0.".contains($0) }
      }
      return parts.first.map { $0 != "identity" && !isRefused } ?? false
    }
  }
}
