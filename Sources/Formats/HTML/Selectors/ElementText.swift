/// Extracts the text of an element and its descendants, as for a `::text` selector, skipping non-visible descendants
/// such as `script` and `style`. Each run of whitespace, including line breaks, is collapsed to one space, except as
/// described in `Role`.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
struct ElementText {
  /// How an element affects the extracted text. An inline element, such as `b`, has no role.
  private enum Role {
    /// An element whose start and end separate words.
    case block
    /// Like `block`, but whitespace is preserved if this is the element passed to `text(of:)`. As part of an ancestor's
    /// text, the whitespace is collapsed.
    case preformatted
    /// An element that is excluded from its ancestors' text. If it is itself passed to `text(of:)`, its text is
    /// returned with whitespace preserved.
    case hidden
  }

  private static let blocks = """
    address article aside blockquote body br caption dd details dialog div dl dt fieldset figcaption figure footer \
    form h1 h2 h3 h4 h5 h6 header hr legend li main nav ol option p section summary table td th title tr ul
    """.split(separator: " ").map(String.init)

  /// The roles by element name. One table serves all documents, because standard names have the same `NameID` in every
  /// document.
  private static let roles = {
    var roles: [NameID: Role] = [:]
    let hidden = ["script", "style", "template", "noscript", "iframe"]
    for (names, role) in [(blocks, Role.block), (["pre", "textarea"], .preformatted), (hidden, .hidden)] {
      for name in names { roles[NameID(standard: name[...])] = role }
    }
    return roles
  }()

  private let document: HTMLDocument

  init(_ document: HTMLDocument) { self.document = document }

  /// Returns the element's text. The result is incomplete if `work` becomes negative.
  ///
  /// - Parameters:
  ///   - ownTextOnly: whether to omit the text of child elements.
  ///   - includes: a filter that is called at the start and end of each descendant element that is not hidden. If it
  ///     returns false at an element's start, the element's content is skipped and there is no call for its end. It is
  ///     never called if `ownTextOnly` is true.
  func text(
    of element: HTMLDocument.Node, ownTextOnly: Bool = false, work: inout Int,
    includes: (HTMLDocument.Node, HTMLDocument.Visit) -> Bool = { _, _ in true }
  ) -> String {
    var text: [UInt8] = []
    document.walk(element) { node, visit in
      guard node != element else { return true }
      guard work >= 0 else { return false }
      if visit == .start { work -= 1 + document.data(of: node).count }
      if document.kind(of: node) == .text {
        text += document.data(of: node)
        return false
      }
      if separatesWords(node) { Self.endLine(&text) }
      return !ownTextOnly && !isHidden(node) && includes(node, visit)
    }
    let isVerbatim = role(of: element).map { $0 != .block } ?? false
    if !isVerbatim { Self.collapseWhitespace(&text) }
    return String(decoding: text, as: UTF8.self)
  }

  func separatesWords(_ node: HTMLDocument.Node) -> Bool { role(of: node).map { $0 != .hidden } ?? false }
  func isHidden(_ node: HTMLDocument.Node) -> Bool { role(of: node) == .hidden }

  private func role(of node: HTMLDocument.Node) -> Role? {
    document.kind(of: node) == .element ? Self.roles[document.name(of: node)] : nil
  }

  private static func endLine(_ text: inout [UInt8]) {
    if let last = text.last, last != 0x0a { text.append(0x0a) }
  }

  private static func collapseWhitespace(_ text: inout [UInt8]) {
    var count = 0
    var isAfterWord = false
    for index in text.indices {
      let isWhitespace = text[index].isSpace
      if !isWhitespace || isAfterWord {
        text[count] = isWhitespace ? 0x20 : text[index]
        count += 1
      }
      isAfterWord = !isWhitespace
    }
    text.removeLast(text.count - (isAfterWord ? count : max(0, count - 1)))
  }
}
