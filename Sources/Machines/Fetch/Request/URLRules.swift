package import HTTP
package import Messages

/// Reads URL arguments with the HTTP client's parsers. The node supplies those, because they call libcurl for IDNA.
package struct URLRules: Sendable {
  package typealias ParseError = URLParseError

  private static let formatError = "must be a URL such as http://host:port/path or https://host/path"

  private let parseTarget: @Sendable (String) throws(ParseError) -> URLTarget
  private let parseProxy: @Sendable (String) throws(ParseError) -> String

  package init(
    target: @escaping @Sendable (String) throws(ParseError) -> URLTarget,
    proxy: @escaping @Sendable (String) throws(ParseError) -> String
  ) {
    parseTarget = target
    parseProxy = proxy
  }

  package func target(_ argument: Argument) throws(ArgumentError) -> URLTarget {
    var text = try argument.string()
    // Fast path for a simple URL, which needs no normalization.
    if let host = text.withUTF8({ PlainURL.authority(of: $0.span) }) { return URLTarget(url: text, host: host) }
    let afterScheme = text.utf8.drop { $0 != UInt8(ascii: ":") }
    guard afterScheme.starts(with: "://".utf8) || text.firstRange(of: "://") != nil else {
      throw argument.invalid(Self.formatError)
    }
    // Browsers would treat the path of `http:///path` as the host, but here it means that a variable was empty.
    guard !afterScheme.starts(with: ":///".utf8) else {
      throw argument.invalid("\(Self.formatError): the host is missing")
    }
    do { return try parseTarget(text) } catch { throw argument.invalid("\(Self.formatError): \(error.text)") }
  }

  func proxy(_ argument: Argument) throws(ArgumentError) -> String {
    let text = try argument.string()
    do { return try parseProxy(text) } catch {
      throw argument.invalid("must be a proxy URL such as http://host:port or socks5h://host:port: \(error.text)")
    }
  }
}
