internal import HTTP
internal import Net

/// A URL that a request is made to, as the client reads it.
struct URLTarget {
  let url: String
  /// `host:port`, without what stands before an `@`: it goes into messages, and that may be a password.
  let host: String

  init(_ argument: Argument) throws(TaskFailure) {
    let text = try argument.string()
    let rest = text.utf8.drop { $0 != UInt8(ascii: ":") }
    guard rest.starts(with: "://".utf8) || text.firstRange(of: "://") != nil else { throw argument.refused(Self.form) }
    // Browsers take what follows for the host; here, a variable was empty.
    guard !rest.starts(with: ":///".utf8) else { throw argument.refused("\(Self.form): the host is missing") }
    do throws(URLFlaw) {
      let url = try WebURL(text)
      (self.url, host) = (url.text, url.authority)
    } catch {
      throw argument.refused("\(Self.form): \(error.text)")
    }
  }

  private static let form = "must be a URL such as http://host:port/path or https://host/path"

  static func proxy(_ argument: Argument) throws(TaskFailure) -> String {
    let text = try argument.string()
    do throws(URLFlaw) { return try ProxyURL(text).text } catch {
      throw argument.refused("must be a proxy URL such as http://host:port or socks5h://host:port: \(error.text)")
    }
  }

  /// The URL with more in its query, whose names and values are encoded whole.
  static func adding(_ query: [(name: String, value: String)], to url: String) -> String {
    guard !query.isEmpty else { return url }
    let end = url.firstIndex(of: "#") ?? url.endIndex
    let added = Query(items: query.map { Query.Item(name: $0.name, value: $0.value) }).encoded
    let separator = !url[..<end].contains("?") ? "?" : url[..<end].last == "?" || url[..<end].last == "&" ? "" : "&"
    return url[..<end] + separator + added + url[end...]
  }

  /// The URL for messages: in front of an `@` may be a password, and a token behind a `?`.
  static func forPeople(_ url: String) -> String {
    let bare = url.prefix { $0 != "?" && $0 != "#" }
    guard let slashes = bare.firstRange(of: "://") else { return String(bare) }
    let rest = bare[slashes.upperBound...]
    guard let at = rest.prefix(while: { $0 != "/" }).lastIndex(of: "@") else { return String(bare) }
    return String(bare[..<slashes.upperBound] + rest[rest.index(after: at)...])
  }
}
