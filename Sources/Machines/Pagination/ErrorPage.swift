package import JSON

/// Recognizes a response that has a successful status, but an error in place of its rows.
package enum ErrorPage {
  private static let shownCharacters = 200
  /// A first page with more members and no array is more likely a record that has an `error` field.
  private static let envelopeMembers = 3
  private static let refusals = ["rate limit", "too many", "quota", "throttl", "unauth", "expired", "try again"]

  /// What the response says; nil for a page, even an empty one.
  static func text(of response: PageResponse, _ content: PageContent, _ argument: NextArgument) -> String? {
    let hadRows = argument.state.rowCount != nil
    guard let document = response.document else { return hadRows && !content.isEmpty ? "its body is not JSON" : nil }
    let lacksRows = content.rowCount == nil
    guard
      content.isEmpty
        || lacksRows && argument.rows == nil && argument.pageNumber == 1 && document.fields.count <= envelopeMembers
    else { return nil }
    // A counter may pass the end and get a polite message. A page that the server named has to exist.
    let message = (document["message"] ?? document["detail"])?.string?.prefix(shownCharacters).lowercased() ?? ""
    let isRefusal = refusals.contains { message.contains($0) }
    let names =
      ["error", "errors", "error_message"]
      + (hadRows && lacksRows && (isRefusal || !argument.rule.isCounter) ? ["message", "detail"] : [])
    for value in names.compactMap({ document[$0] })
    where value.elements?.isEmpty != true && value.members?.isEmpty != true {
      let text = String((value.string ?? value.text).prefix(shownCharacters))
      if !["", "null", "false", "0", "ok", "success"].contains(text.lowercased()) { return text }
    }
    return failureFlag(in: document) == nil ? nil : String(document.text.prefix(shownCharacters))
  }

  /// The member by which a document says that its request has failed, as JSON text.
  package static func failureFlag(in document: JSONValue) -> String? {
    let name = document["ok"] == nil ? "success" : "ok"
    if document[name]?.bool == false { return "\"\(name)\":false" }
    return document["status"]?.isString("error") == true ? #""status":"error""# : nil
  }
}
