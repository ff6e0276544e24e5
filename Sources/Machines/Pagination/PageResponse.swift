package import HTTP
package import JSON

/// The parts of an HTTP response that pagination reads.
package struct PageResponse: Sendable {
  let status: Int
  /// The final URL, after redirects.
  let url: String
  let headers: HTTPHeaders
  let body: [UInt8]
  /// The JSON that pagination's pointers refer to: the parsed body, or the fields extracted from the body.
  let document: JSONValue?
  /// Encodes a link's query in the page's charset. Set for links that are extracted from a page that is not in UTF-8.
  package var encodeQuery: (@Sendable (String) -> String)?
  /// Whether the response, or a redirect before it, has set a cookie.
  package var hasCookies = false

  package init(status: Int, url: String, headers: HTTPHeaders, body: [UInt8], document: JSONValue?) {
    self.status = status
    self.url = url
    self.headers = headers
    self.body = body
    self.document = document
  }

  /// Returns the value at `source`. Nil if the response lacks it, and JSON null if the response states that no page
  /// follows.
  func value(at source: NextRule.Source) -> JSONValue? {
    switch source {
    case .link: headers["link"].map { LinkHeader.target(of: "next", in: $0).map(JSONValue.string) ?? .null }
    case .header(let name): headers.values(name).first.map(JSONValue.string)
    case .body(let pointer): document.flatMap(pointer.value)
    }
  }

  /// Returns a message that the first page lacks `source`, with suggestions for `--next` based on the response.
  func missingSourceMessage(lacking source: NextRule.Source) -> String {
    let missing =
      switch source {
      case .link: "no Link header"
      case .header(let name): "no \(name) header"
      case .body(let pointer): "nothing at \(pointer)"
      }
    let outline = document.map(PagePointer.outline) ?? []
    var guesses = value(at: .link)?.kind == .string ? ["link"] : []
    for (pointer, value) in outline where value.kind == .string || value.kind == .number {
      let path = pointer.description.lowercased()
      guard path.utf8.count <= 100, ["next", "cursor", "token", "after"].contains(where: { path.contains($0) })
      else { continue }
      let isURL = value.string.map { $0.hasPrefix("http") || $0.hasPrefix("/") || $0.hasPrefix("?") } == true
      guesses.append(isURL ? "\(pointer)" : "PARAMETER=\(pointer)")
    }
    let members = outline.filter { $0.pointer.tokens.count == 1 }.prefix(12).map { "\($0.pointer)".prefix(40) }
    let hint =
      !guesses.isEmpty
      ? "; try --next \(guesses.prefix(3).joined(separator: " or --next "))"
      : members.isEmpty ? "" : "; its body has \(members.joined(separator: ", "))"
    return "the first page has \(missing), so it was treated as the only page\(hint)"
  }
}
