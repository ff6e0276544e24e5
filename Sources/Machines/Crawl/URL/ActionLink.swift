import HTTP
import Messages

/// Recognizes links that probably change something when a logged-in client requests them.
///
/// This is a heuristic. A skipped page is reported and can be fetched later, whereas a deleted one is gone, so doubtful
/// links count as actions.
package enum ActionLink {
  private static let logouts = ["logout", "logoff", "signout", "signoff"]
  private static let verbs: Set<String> = [
    "delete", "del", "remove", "destroy", "trash", "untrash", "purge", "erase", "reset", "revoke", "cancel", "clear",
    "subscribe", "unsubscribe", "activate", "deactivate", "enable", "disable", "approve", "unapprove", "reject", "spam",
    "ban", "unban", "publish", "unpublish", "rollback", "revert", "restore", "toggle", "vote", "upvote", "downvote",
    "unwatch", "unfollow", "uninstall", "addtocart", "markread", "markallread",
  ]
  /// Parameters whose value names an operation.
  private static let selectors: Set<String> = ["action", "act", "do", "op", "cmd", "task", "mode", "method", "func"]
  /// Names of anti-CSRF parameters, in lower case and without separators.
  private static let nonces: Set<String> = ["token", "sesskey", "formkey", "formhash", "authenticitytoken", "atltoken"]
  private static let scriptExtensions: Set<String> = ["php", "asp", "aspx", "jsp", "cgi", "pl", "do", "action", "json"]

  /// - Parameter page: the page that contains the link. A token that is also in the page's own URL is ignored, because
  ///   it was harmless there, like an API key that is in every link.
  package static func matches(_ url: CrawlURL, on page: CrawlURL? = nil) -> Bool {
    // The page's own directories are ignored, because requesting the page under them was harmless.
    let ownSegments = page?.path.split(separator: .slash).dropLast() ?? []
    if url.path.split(separator: .slash).contains(where: { !ownSegments.contains($0) && isAction(segment: $0) }) {
      return true
    }
    let ownParameters = page.map(parameters) ?? []
    return parameters(of: url).contains { isOperation($0) || isNonce($0) && !ownParameters.contains($0) }
  }

  /// Describes the link for a warning, by its path and the parameters that name the operation. Other values are
  /// omitted, because they may be credentials.
  package static func name(of url: CrawlURL) -> String {
    let shown = parameters(of: url).compactMap { parameter -> String? in
      if isNonce(parameter) { return "\(text(split(parameter).name))=…" }
      return isOperation(parameter) ? text(parameter.prefix(40)) : nil
    }
    let path = url.path.prefix(100).prefix { $0 != UInt8(ascii: ";") }
    return text(path) + (shown.isEmpty ? "" : "?" + shown.prefix(2).joined(separator: "&"))
  }

  package static func warning(count: Int, naming names: [String]) -> String {
    "a heuristic skipped \(count == 1 ? "1 link" : "\(count) links") of a page that may log out or change data "
      + "(--follow-actions requests them): \(names.joined(separator: ", "))"
  }

  private static func isAction(segment: ArraySlice<UInt8>) -> Bool {
    let segment = segment.prefix { $0 != UInt8(ascii: ";") }
    let dot = segment.lastIndex(of: UInt8(ascii: ".")) ?? segment.endIndex
    let stem = words(segment[..<dot])
    let ending = segment[dot...].dropFirst().lowercased
    if isLogout(stem) { return true }
    if ending.isEmpty { return isCommand(stem) }
    if scriptExtensions.contains(ending) { return isCommand(stem) || stem.contains(where: verbs.contains) }
    // An HTML file counts only if its name is short and begins with the verb, because `sql-delete.html` is a page about
    // deleting.
    return (ending == "html" || ending == "htm") && stem.count <= 3 && stem.prefix(1).contains(where: verbs.contains)
  }

  private static func isOperation(_ parameter: ArraySlice<UInt8>) -> Bool {
    let name = words(split(parameter).name)
    let value = words(split(parameter).value)
    if isLogout(name) || isLogout(value) || isCommand(name) { return true }
    return name.contains(where: selectors.contains) && (isCommand(value) || value.contains(where: beginsWithVerb))
  }

  private static func isNonce(_ parameter: ArraySlice<UInt8>) -> Bool {
    let name = words(split(parameter).name).joined()
    // "annonce" is French for an advertisement.
    return nonces.contains(name) || name.hasSuffix("nonce") && !name.hasSuffix("annonce") || name.contains("csrf")
      || name.contains("xsrf")
  }

  /// Whether the words form a short command with one of the `verbs`. A longer name is probably the title of an article.
  private static func isCommand(_ words: [String]) -> Bool {
    if verbs.contains(words.joined()) { return true }
    return words.count <= 4 && (words.prefix(2) + words.suffix(1)).contains(where: verbs.contains)
  }

  private static func isLogout(_ words: [String]) -> Bool {
    words.count <= 3 && (logouts.contains(where: words.joined().hasSuffix) || words.contains(where: logouts.contains))
  }

  private static func beginsWithVerb(_ word: String) -> Bool {
    // Short verbs such as `del` and `ban` must match exactly, because they also begin `delivery` and `banner`.
    verbs.contains { word == $0 || $0.utf8.count > 3 && word.hasPrefix($0) }
  }

  private static func parameters(of url: CrawlURL) -> [ArraySlice<UInt8>] {
    url.query.split { $0 == UInt8(ascii: "&") || $0 == UInt8(ascii: ";") }
  }

  private static func split(_ parameter: ArraySlice<UInt8>) -> (name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
    let name = parameter.prefix { $0 != .equals }
    return (name, parameter[name.endIndex...].dropFirst())
  }

  private static func words(_ encoded: ArraySlice<UInt8>) -> [String] {
    CredentialName.words(of: PercentEncoding.decoded(encoded, plusIsSpace: true)).map { text($0[...]) }
  }

  private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
