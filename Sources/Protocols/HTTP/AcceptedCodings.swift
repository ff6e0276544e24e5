/// What a request's own `Accept-Encoding` asks for (RFC 9110, section 12.5.3), of a reader that knows `gzip` and
/// `deflate` alone.
package struct AcceptedCodings {
  /// The field without what could not be read then; empty where that leaves nothing.
  package let readable: String
  /// It wants another coding, and would not take one of these instead.
  package let wantsOther: Bool

  /// Nil where the request says nothing of it.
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

  /// `br;q=0` names what must not come.
  private static func isRefused(_ member: Substring) -> Bool {
    guard let equals = member.lastIndex(of: "=") else { return false }
    return member[equals...].dropFirst().allSatisfy { $0 == "0" || $0 == "." || $0 == " " }
  }

  /// What to send where the answer is unpacked here: a browser's copied field names codings that nothing here reads;
  /// without them, the answer is still text.
  package static func asked(by headers: HTTPHeaders) -> String {
    guard let own = AcceptedCodings(headers), !own.readable.isEmpty else { return "gzip, deflate" }
    return own.readable
  }
}
