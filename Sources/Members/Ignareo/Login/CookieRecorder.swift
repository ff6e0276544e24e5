internal import HTTP
internal import Net

/// Wraps the cookie source (typically a jar) of one request, and records every cookie that the request or its redirects
/// send or receive. `LoginLayer` uses the record to redact renewed session cookies from the task's result. It cannot
/// read them from the jar, because other tasks share the jar and may replace them before the response arrives.
///
/// Guarded by: the loop of the request's task.
final class CookieRecorder: CookieSource, @unchecked Sendable {
  /// The recorded cookies, each as `name=value`.
  private(set) var pairs: Set<String> = []
  private let source: (any CookieSource)?

  init(_ source: (any CookieSource)?) { self.source = source }

  func storeCookies(_ headers: HTTPHeaders, from origin: @autoclosure () -> CookieOrigin) {
    pairs.formUnion(headers.values("set-cookie").map { String($0.prefix { $0 != ";" }) })
    source?.storeCookies(headers, from: origin())
  }

  func cookieHeader(for origin: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    guard let field = source?.cookieHeader(for: origin()) else { return nil }
    pairs.formUnion(
      field.split(separator: UInt8(ascii: ";")).map { String(decoding: $0.drop { $0 == 0x20 }, as: UTF8.self) })
    return field
  }
}
