package import JSON

/// A response from a paginated API that has a successful status, but contains an error instead of rows (the records
/// that the API lists). An example is status 200 with `{"error":"rate limit exceeded"}`. Without this check, such a
/// response would look like the empty page after the last row, and the remaining rows would be silently lost.
package struct ErrorPage {
  private static let maxQuotedLength = 200
  /// A first page that has no array and more members than this is probably a record with an `error` field, not an
  /// error.
  private static let maxEnvelopeMembers = 3
  private static let errorNames = ["error", "errors", "error_message"]
  /// Phrases that show that the server rejected the request.
  private static let rejectionPhrases = [
    "rate limit", "too many", "quota", "throttl", "unauth", "expired", "try again",
  ]
  /// Prefixes of messages that announce the end of the rows. Any other message counts as an error if the response has a
  /// failure flag, such as `"ok":false`.
  private static let endOfRowsPrefixes = ["no more", "no data ", "no record", "no result", "end of"]

  /// Why the response counts as an error, including the server's own text.
  let cause: String
  /// Whether the response has no error message but only a failure flag, which some APIs also set after their last row.
  let isOnlyFlagged: Bool

  /// Returns nil for a normal page, even an empty one. `argument` holds the pagination options and the state that
  /// earlier pages passed on.
  init?(_ response: PageResponse, _ content: PageContent, _ argument: NextArgument) {
    // Whether an earlier page had an array of rows. `lacksRows`, below, means that this page has no array at all.
    let hadRows = argument.state.rowCount != nil
    guard let document = response.document else {
      guard hadRows, !content.isEmpty else { return nil }
      self.init(message: "its body is not JSON")
      return
    }
    let lacksRows = content.rowCount == nil
    // Only two kinds of page can be an error. One is an empty page. The other is a first page that is a small object
    // without any array, provided that the user did not specify where the rows are (`argument.rows`).
    guard
      content.isEmpty
        || lacksRows && argument.rows == nil && argument.pageNumber == 1
          && document.fields.count <= Self.maxEnvelopeMembers
    else { return nil }
    // Decide whether a plain `message` in place of the rows is an error. If pages are requested by counting up a page
    // number or offset, the count may run past the last page and get a harmless message, so only a rejection is an
    // error. If the server itself linked to this page, the page must exist, so any message is an error.
    let message = Self.text(at: ["message", "detail"], in: document)
    let isRejection = Self.rejectionPhrases.contains { message?.lowercased().contains($0) == true }
    let isMessageError = hadRows && lacksRows && (isRejection || !argument.rule.isCounter)
    if let text = Self.text(at: Self.errorNames, in: document) ?? (isMessageError ? message : nil) {
      self.init(message: text)
    } else if Self.failureFlag(in: document) != nil {
      // A failure flag may merely mark the end if it has no message, or one such as "no more results".
      let isEnding =
        message.map { text in Self.endOfRowsPrefixes.contains { (text.lowercased() + " ").hasPrefix($0) } } ?? true
      self.init(message: String(document.text.prefix(Self.maxQuotedLength)), isOnlyFlagged: isEnding && !isRejection)
    } else {
      return nil
    }
  }

  private init(message text: String, isOnlyFlagged: Bool = false) {
    cause = "the response has an error instead of rows: \(text)"
    self.isOnlyFlagged = isOnlyFlagged
  }

  /// Returns the text of the first of these members that has a meaningful value, unlike `"error":null` or
  /// `"errors":[]`.
  private static func text(at names: [String], in document: JSONValue) -> String? {
    names.compactMap { document[$0] }.filter { $0.elements?.isEmpty != true && $0.members?.isEmpty != true }
      .map { String(($0.string ?? $0.text).prefix(maxQuotedLength)) }
      .first { !["", "null", "false", "0", "ok", "success"].contains($0.lowercased()) }
  }

  /// Returns, as JSON text, the member that shows that the request failed. Nil if there is no such member.
  package static func signOfFailure(in document: JSONValue) -> String? {
    failureFlag(in: document) ?? errorNames.first { text(at: [$0], in: document) != nil }.map { "\"\($0)\"" }
  }

  /// Returns the JSON text of `"ok":false`, `"success":false` or `"status":"error"`, if the document has such a member.
  private static func failureFlag(in document: JSONValue) -> String? {
    let name = document["ok"] == nil ? "success" : "ok"
    if document[name]?.bool == false { return "\"\(name)\":false" }
    return document["status"]?.isString("error") == true ? #""status":"error""# : nil
  }
}
