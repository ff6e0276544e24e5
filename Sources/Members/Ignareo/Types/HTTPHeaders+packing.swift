internal import HTTP

extension HTTPHeaders {
  /// Whether an answer may come packed, and is unpacked: unless the request asks for `identity`, or for nothing at all.
  /// Which codings the server hears of is the client's affair, since people copy this field from browsers.
  var takePackedAnswers: Bool {
    if isEmpty { return true }
    // A part of a packed body cannot be unpacked.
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
