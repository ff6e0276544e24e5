import Crawl
package import HTTP
import JSON
package import Messages

/// The argument `cookies` of `http`: a login's cookies, as a cookie file of curl and wget ("Netscape format").
///
/// Expiry is left to the server, which may prolong a session with each request.
package final class LoginCookies: Sendable {
  private static let httpOnly = "#HttpOnly_"
  private static let minNamedTokenLength = 6
  private static let formatError = "must be the text of a cookie file, as curl -c writes it"
  private static let advice = "For name=value, use a Cookie header"

  package let cookies: [StoredCookie]
  /// Identifies the account, so that the saved files of different users stay separate.
  package let account: String?
  /// The pages that the login went through until it sent the password. An expired session redirects to one of them.
  package let formURLs: [String]
  /// Whether a page had a password field even when logged in. On such a site, a password field does not indicate an
  /// expired session.
  package let hasFormEverywhere: Bool
  /// A page that was requested with the login and had no password field. It shows whether the login still works.
  package let landingURL: String?
  /// Whether a second request for `landingURL`, right after the login, succeeded too.
  package let landingOpensAgain: Bool
  /// A hash of the cookie values, which differs for each login.
  package let identity: OnceKey

  package init(
    cookies: [StoredCookie], account: String?, formURLs: [String], landingURL: String?, landingOpensAgain: Bool,
    hasFormEverywhere: Bool
  ) {
    self.cookies = cookies
    self.account = account
    self.formURLs = formURLs
    self.landingURL = landingURL
    self.landingOpensAgain = landingOpensAgain
    self.hasFormEverywhere = hasFormEverywhere
    identity = OnceKey(cookies.flatMap { $0.value + [0] })
  }

  /// Errors quote nothing, since any part of a line may be a credential.
  convenience init(_ argument: Argument) throws(ArgumentError) {
    guard let given = argument.value.string else {
      throw argument.invalid("\(Self.formatError), or false. \(Self.advice)")
    }
    // When a task is validated without its secrets, the text is a dummy value. Treat that as an empty file.
    let text = given == Secrets.dummyValue ? "" : given
    var cookies = [StoredCookie]()
    var comments = [Substring: [String]]()
    guard text.utf8.count <= Secrets.maximumBytes else { throw argument.invalid("is longer than 64 KiB") }
    for (index, bytes) in text.utf8.split(separator: 0x0a, omittingEmptySubsequences: false).enumerated() {
      let line = Array(bytes.dropLast(bytes.last == 0x0d ? 1 : 0))[...]
      if line.first == UInt8(ascii: "#"), !line.starts(with: Self.httpOnly.utf8) {
        // Comments such as `# Account: name` hold the other properties.
        let words = String(decoding: line, as: UTF8.self).split(separator: " ")
        if words.count == 3 { comments[words[1], default: []].append(String(words[2])) }
      } else if let cookie = Self.cookie(line) {
        cookies.append(cookie)
      } else if !line.isEmpty {
        throw argument.invalid("\(Self.formatError); line \(index + 1) is not a valid cookie. \(Self.advice)")
      }
    }
    self.init(
      cookies: cookies, account: comments["Account:"]?.last,
      formURLs: Array(comments["Form:", default: []].prefix(LoginTrail.maxFormPages)),
      landingURL: comments["Landing:"]?.last, landingOpensAgain: comments["Landing-Opens-Again:"] != nil,
      hasFormEverywhere: comments["Form-Everywhere:"] != nil)
  }

  /// Parses a line of seven tab-separated fields: domain, subdomain flag, path, secure flag, expiry, name and value.
  private static func cookie(_ line: ArraySlice<UInt8>) -> StoredCookie? {
    let isHTTPOnly = line.starts(with: httpOnly.utf8)
    let fields = line.dropFirst(isHTTPOnly ? httpOnly.utf8.count : 0)
      .split(separator: 0x09, maxSplits: 6, omittingEmptySubsequences: false)
    guard fields.count == 7, line.allSatisfy({ $0 == 0x09 || $0 >= 0x20 && $0 != 0x7f }),
      case let domain = fields[0].drop(while: { $0 == UInt8(ascii: ".") }), !domain.isEmpty,
      fields[2].first == UInt8(ascii: "/")
    else { return nil }
    let cookie = StoredCookie(
      name: fields[5], value: fields[6], domain: domain, includesSubdomains: fields[1].elementsEqual("TRUE".utf8),
      path: Array(fields[2]), isSecure: fields[3].elementsEqual("TRUE".utf8), isHTTPOnly: isHTTPOnly, expiresAt: nil)
    return cookie.validationError == nil ? cookie : nil
  }

  /// The text of the cookie file. The other properties are written as comments.
  package var text: String {
    func string(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
    func flag(_ isSet: Bool) -> String { isSet ? "TRUE" : "FALSE" }
    let notes = [
      ("Account", account), ("Landing", landingURL), ("Landing-Opens-Again", landingOpensAgain ? "TRUE" : nil),
      ("Form-Everywhere", hasFormEverywhere ? "TRUE" : nil),
    ]
    let comments = (notes + formURLs.map { ("Form", $0) }).compactMap { name, value in value.map { "# \(name): \($0)" }
    }
    let lines = cookies.map { cookie in
      [
        (cookie.isHTTPOnly ? Self.httpOnly : "") + (cookie.includesSubdomains ? "." : "") + string(cookie.domain),
        flag(cookie.includesSubdomains), string(cookie.path), flag(cookie.isSecure), "0", string(cookie.name),
        string(cookie.value),
      ].joined(separator: "\t")
    }
    return (comments + lines).map { $0 + "\n" }.joined()
  }

  /// The cookies whose values are to be masked. Masking `en`, `true` or a user's name would corrupt the results.
  package var tokens: [StoredCookie] { cookies.filter { Self.isToken(name: $0.name, value: $0.value) } }

  /// Whether a cookie value that the site has set since the login must be masked too. A random value under a new name
  /// is not enough, because it may be the id of a page.
  package func isRenewedToken(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    guard !cookies.contains(where: { $0.value == value }) else { return false }
    let isKnown = cookies.contains { $0.name == name }
    return isKnown ? Self.isToken(name: name, value: value) : Self.isCredential(name: name, value: value)
  }

  static func isToken(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    isCredential(name: name, value: value) || value.first != UInt8(ascii: "/") && ParameterRole.isRandom(value)
  }

  /// Whether the cookie's name, such as `sessionid` or `csrftoken`, indicates a credential.
  package static func isCredential(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) -> Bool {
    // `cookie_consent` and `cookietest` name no credential.
    value.count >= minNamedTokenLength && CredentialName(name) != .unrelated
      && CredentialName.words(of: name).first?.starts(with: "cookie".utf8) != true
  }
}
