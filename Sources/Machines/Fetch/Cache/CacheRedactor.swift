import Crawl
package import HTTP
package import Messages

/// Keeps cookies and credentials out of the headers and URLs that the cache stores.
///
/// A replay (a response served from the cache) follows the stored `Location` header, so values that may be ordinary
/// data, such as a workspace's name, are not redacted.
package struct CacheRedactor: Sendable {
  /// Shorter values are not masked, because they would match ordinary paths.
  private static let minCredentialLength = 8
  /// Words that mark a header as pagination data rather than a credential, as in `X-Next-Page-Token`.
  private static let pagingWords = ["page", "next", "continuation", "cursor"].map { Array($0.utf8) }

  private let masks: [SecretMask]

  /// - Parameter masks: the masks that redact the secrets and tokens that the attempt has used.
  package init(_ request: FetchRequest, masks: [SecretMask]) {
    let literals = Self.credentials(of: request).filter { $0.utf8.count >= Self.minCredentialLength }
    self.masks = literals.isEmpty ? masks : masks + [SecretMask(literals)]
  }

  package func headers(_ received: HTTPHeaders) -> HTTPHeaders {
    var redacted = HTTPHeaders()
    received.forEach { name, value in
      guard
        CredentialName(name) == .unrelated || CredentialName.words(of: name).contains(where: Self.pagingWords.contains)
      else { return }
      let text = String(decoding: value, as: UTF8.self)
      let masked = masked(text)
      redacted.add(String(decoding: name, as: UTF8.self), bytes: masked == text ? value : ArraySlice(masked.utf8))
    }
    return redacted
  }

  package func url(_ text: String) -> String { masked(ParsedURL(text)?.withoutCredentials.text ?? text) }

  /// Redacts the known secrets, and also any token that the server has put into a URL in the text.
  private func masked(_ text: String) -> String {
    let tokens = text.utf8.contains(UInt8(ascii: "?")) ? Self.tokens(inURLsOf: text) : []
    return (tokens.isEmpty ? masks : masks + [SecretMask(tokens)]).reduce(text) { $1.text($0) }
  }

  private static func tokens(inURLsOf text: String) -> [String] {
    text.split(whereSeparator: "?&#>\"; ".contains).compactMap { parameter in
      let parts = parameter.split(separator: "=", maxSplits: 1)
      return parts.count == 2 && Sensitivity.isCredential(parameter: parts[0]) ? String(parts[1]) : nil
    }
  }

  /// The request's literal credentials. Only the values of `--secret` have a mask already.
  private static func credentials(of request: FetchRequest) -> [String] {
    let values = request.headers.all.flatMap { credentials(inHeader: $0.name, $0.value) }
    guard request.url.utf8.contains(where: "?@".utf8.contains), let url = ParsedURL(request.url) else { return values }
    let password = url.userInfo?.drop { $0 != UInt8(ascii: ":") }.dropFirst() ?? []
    return values + tokens(inURLsOf: request.url) + [String(decoding: password, as: UTF8.self)]
  }

  private static func credentials(inHeader name: String, _ value: String) -> [String] {
    switch Sensitivity(header: name) {
    case .public: return []
    case .unknown: return ParameterRole.isRandom(ArraySlice(value.utf8)) ? [value] : []
    case .credential where name.lowercased() == "cookie":
      return value.split(whereSeparator: "; ".contains).compactMap { pair in
        let parts = pair.split(separator: "=", maxSplits: 1)
        guard parts.count == 2 else { return nil }
        return LoginCookies.isToken(name: ArraySlice(parts[0].utf8), value: ArraySlice(parts[1].utf8))
          ? String(parts[1]) : nil
      }
    // Takes the token that follows a scheme such as `Bearer`.
    case .credential: return value.split(separator: " ").suffix(1).map(String.init)
    }
  }
}
