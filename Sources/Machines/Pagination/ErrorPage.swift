package import JSON

/// Recognizes a response that has a successful status, but an error in place of its rows.
package struct ErrorPage {
  private static let shownCharacters = 200
  /// A first page with more members and no array is more likely a record that has an `error` field.
  private static let envelopeMembers = 3
  private static let errorNames = ["error", "errors", "error_message"]
  private static let refusals = ["rate limit", "too many", "quota", "throttl", "unauth", "expired", "try again"]
  /// Next to a failure flag, any message is an error message, unless it announces the end.
  private static let endings = ["no more", "no data ", "no record", "no result", "end of"]

  /// The evidence, with what the response says.
  let cause: String
  /// It has no error message, only a flag that some APIs also set after their last row.
  let isOnlyFlagged: Bool

  /// Nil for a page, even an empty one.
  init?(_ response: PageResponse, _ content: PageContent, _ argument: NextArgument) {
    let hadRows = argument.state.rowCount != nil
    guard let document = response.document else {
      guard hadRows, !content.isEmpty else { return nil }
      self.init(saying: "its body is not JSON")
      return
    }
    let lacksRows = content.rowCount == nil
    guard
      content.isEmpty
        || lacksRows && argument.rows == nil && argument.pageNumber == 1
          && document.fields.count <= Self.envelopeMembers
    else { return nil }
    // A counter may pass the end and get a polite message. A page that the server named has to exist.
    let message = Self.text(at: ["message", "detail"], in: document)
    let isRefusal = Self.refusals.contains { message?.lowercased().contains($0) == true }
    let isMessageError = hadRows && lacksRows && (isRefusal || !argument.rule.isCounter)
    if let text = Self.text(at: Self.errorNames, in: document) ?? (isMessageError ? message : nil) {
      self.init(saying: text)
    } else if Self.failureFlag(in: document) != nil {
      let isEnding = message.map { text in Self.endings.contains { (text.lowercased() + " ").hasPrefix($0) } } ?? true
      self.init(saying: String(document.text.prefix(Self.shownCharacters)), isOnlyFlagged: isEnding && !isRefusal)
    } else {
      return nil
    }
  }

  private init(saying text: String, isOnlyFlagged: Bool = false) {
    (cause, self.isOnlyFlagged) = ("the response has an error instead of rows: \(text)", isOnlyFlagged)
  }

  private static func text(at names: [String], in document: JSONValue) -> String? {
    names.compactMap { document[$0] }.filter { $0.elements?.isEmpty != true && $0.members?.isEmpty != true }
      .map { String(($0.string ?? $0.text).prefix(shownCharacters)) }
      .first { !["", "null", "false", "0", "ok", "success"].contains($0.lowercased()) }
  }

  /// The member by which a document says that its request has failed, as JSON text.
  package static func signOfFailure(in document: JSONValue) -> String? {
    failureFlag(in: document) ?? errorNames.first { text(at: [$0], in: document) != nil }.map { "\"\($0)\"" }
  }

  private static func failureFlag(in document: JSONValue) -> String? {
    let name = document["ok"] == nil ? "success" : "ok"
    if document[name]?.bool == false { return "\"\(name)\":false" }
    return document["status"]?.isString("error") == true ? #""status":"error""# : nil
  }
}
