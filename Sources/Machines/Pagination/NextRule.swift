import HTTP

/// The pagination rule given by `--next`, which derives the next page's request from a response.
package enum NextRule: Equatable, Sendable {
  /// The location of the next URL or cursor in a response.
  package enum Source: Equatable, Sendable {
    /// The `Link` header's `rel="next"` target.
    case link
    case header(String)
    case body(PagePointer)
  }

  /// Requests the URL found in the response.
  case url(Source)
  /// Copies a cursor from the response into a request parameter.
  case cursor(PageParameter, Source)
  /// Increments a request parameter by `step`, or by the page's number of rows if `step` is nil.
  case counter(PageParameter, step: Int?)

  private static let headerPrefix = "header:"

  package init(_ text: String) throws(PagingError) {
    // Split at the `=` before a cursor's source or a counter's step, as in `cursor=/meta/cursor` or `page=+1`. A rule
    // without such an `=` names the source of a URL.
    let separator = ["=/", "=+", "=" + Self.headerPrefix].compactMap { text.firstRange(of: $0)?.lowerBound }.min()
    guard let separator else {
      self = .url(text == "link" ? .link : try Self.source(text[...]))
      return
    }
    let parameter = try PageParameter(String(text[..<separator]))
    let value = text[separator...].dropFirst()
    if !value.hasPrefix("+") {
      self = .cursor(parameter, try Self.source(value))
    } else if value == "+rows" {
      self = .counter(parameter, step: nil)
    } else if let step = Int(value), step > 0 {
      self = .counter(parameter, step: step)
    } else {
      throw PagingError("a counter's step is a positive integer or rows, as in page=+1, offset=+100 or offset=+rows")
    }
  }

  package var isCounter: Bool { if case .counter = self { true } else { false } }

  var parameter: PageParameter? {
    switch self {
    case .cursor(let parameter, _), .counter(let parameter, _): parameter
    case .url: nil
    }
  }

  /// Whether the rule increments a page number, as opposed to a row offset.
  var countsPages: Bool {
    guard case .counter(let parameter, 1) = self else { return false }
    return !["offset", "skip", "start", "from"].contains(parameter.name.lowercased())
  }

  var source: Source? {
    switch self {
    case .url(let source), .cursor(_, let source): source
    case .counter: nil
    }
  }

  private static func source(_ text: Substring) throws(PagingError) -> Source {
    if text.hasPrefix("/") { return .body(try PagePointer(text)) }
    guard text.hasPrefix(headerPrefix), case let name = String(text.dropFirst(headerPrefix.count)),
      HTTPHeaders.isValidName(name)
    else {
      throw PagingError(
        "'\(text)' is not a valid rule; use link, /paging/next (a URL at a JSON pointer), cursor=/meta/cursor, "
          + "cursor=header:X-Next-Cursor or page=+1")
    }
    return .header(name)
  }
}
