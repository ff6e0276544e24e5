package import HTTP
package import Messages

/// Keeps cookies and a request's credentials out of the headers and URLs that the cache stores.
package struct CacheRedactor: Sendable {
  /// A shorter value, such as that of a language cookie, would match ordinary paths.
  private static let shortestCredential = 8

  private let masks: [SecretMask]

  /// - Parameter masks: of the secrets and tokens that the attempt has used.
  package init(_ request: FetchRequest, masks: [SecretMask]) {
    let literals = Self.credentials(of: request).filter { $0.utf8.count >= Self.shortestCredential }
    self.masks = literals.isEmpty ? masks : masks + [SecretMask(literals)]
  }

  package func headers(_ received: HTTPHeaders) -> HTTPHeaders {
    var kept = HTTPHeaders()
    received.forEach { name, value in
      guard CredentialName(name) == .unrelated else { return }
      let text = masks.isEmpty ? "" : String(decoding: value, as: UTF8.self)
      let masked = masked(text)
      kept.add(String(decoding: name, as: UTF8.self), bytes: masked == text ? value : ArraySlice(masked.utf8))
    }
    return kept
  }

  package func url(_ text: String) -> String { masked(ParsedURL(text)?.withoutCredentials.text ?? text) }

  private func masked(_ text: String) -> String { masks.reduce(text) { $1.text($0) } }

  /// Those that are written out in the request, and so have no mask.
  private static func credentials(of request: FetchRequest) -> [String] {
    var values: [Substring] = []
    for (name, value) in request.headers.all where Sensitivity(header: name) == .credential {
      // The token after a scheme, and the value of each cookie.
      values += value.split(separator: ";").compactMap { part in
        part.split(separator: " ").last?.split(separator: "=", maxSplits: name.lowercased() == "cookie" ? 1 : 0).last
      }
    }
    guard request.url.utf8.contains(where: "?@".utf8.contains), let url = ParsedURL(request.url) else {
      return values.map(String.init)
    }
    let parameters = Query((url.query ?? "").utf8).items.filter { Sensitivity.isCredential(parameter: $0.name) }
    let password = url.userInfo?.drop { $0 != UInt8(ascii: ":") }.dropFirst() ?? []
    return values.map(String.init) + parameters.map(\.value) + [String(decoding: password, as: UTF8.self)]
  }
}
