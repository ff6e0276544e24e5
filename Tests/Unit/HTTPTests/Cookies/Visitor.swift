import Clockwork

@testable import HTTP

/// A test fixture that wraps a `CookieStore` with a fake clock and a short public suffix list, and takes URLs as
/// strings.
struct Visitor {
  var store = CookieStore()
  /// 2026-01-01T00:00:00Z.
  var now = Timestamp(milliseconds: 1_767_225_600_000)
  var suffixes = PublicSuffixes(list: Array("com\nuk\nco.uk\nio\ngithub.io\n*.ck\n!www.ck\n公司.cn\n".utf8))!

  mutating func meets(_ setCookies: String..., at url: String) {
    var headers: HTTPHeaders = ["Content-Type": "text/html"]
    for field in setCookies { headers.add("Set-Cookie", field) }
    store.storeCookies(headers, from: Self.place(url), at: now, suffixes: suffixes)
  }

  /// Returns the `Cookie` field of a request to `url`, or nil if there is none.
  mutating func sends(to url: String) -> String? {
    store.field(for: Self.place(url), at: now).map { String(decoding: $0, as: UTF8.self) }
  }

  mutating func wait(seconds: Int64) { now.milliseconds += seconds * 1000 }

  static func place(_ url: String) -> CookieOrigin {
    let scheme = url.prefix { $0 != ":" }
    let authority = url.dropFirst(scheme.count + 3).prefix { !"/?#".contains($0) }
    let host = authority.first == "[" ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" }
    return CookieOrigin(url: url, host: host.lowercased(), isTLS: scheme == "https")
  }
}
