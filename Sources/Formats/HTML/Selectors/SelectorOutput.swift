import JSON

/// Resolves a URL reference in a page to an absolute URL. The caller provides it, because resolution depends on the
/// page's own URL and charset.
///
/// `bases` are the `xml:base` values that apply to the reference. Each is relative to the previous one.
package typealias URLResolver = (_ reference: String, _ bases: [String]) -> String

/// A selector's pseudo-element, such as `::text` or `::attr(href)`, which chooses the value of a matching element.
enum SelectorOutput: Equatable, Sendable {
  case text, ownText, html, markdown
  /// `name` is an index into `SelectorProgram.names`, here and in `url`.
  case attribute(name: Int)
  case url(name: Int)
  case json(JSONPointer)

  /// The extra cost per URL that is charged to the work budget (`SelectorMatcher.work`), since parsing a URL costs more
  /// than copying it.
  static let urlSteps = 32

  var attribute: Int? {
    switch self {
    case .attribute(let name), .url(let name): name
    case .text, .ownText, .html, .markdown, .json: nil
    }
  }

  var isURL: Bool { if case .url = self { true } else { false } }
  var isJSON: Bool { if case .json = self { true } else { false } }
  var hasURLs: Bool { isURL || self == .markdown }

  /// Returns the element's value, or nil if it lacks the attribute or the JSON value.
  ///
  /// - Parameter asJSON: whether to encode text as a JSON string, because the selector list also has `::json()`.
  func value(of element: Node, asJSON: Bool, _ matcher: inout SelectorMatcher, _ resolve: URLResolver) -> String? {
    let value = value(of: element, &matcher, resolve)
    return asJSON && !isJSON ? value.map { JSONValue.string($0).text } : value
  }

  private func value(of element: Node, _ matcher: inout SelectorMatcher, _ resolve: URLResolver) -> String? {
    switch self {
    case .text, .ownText:
      return ElementText(matcher.document).text(of: element, ownTextOnly: self == .ownText, work: &matcher.work)
    case .html: return ElementMarkup.of(element, in: matcher.document, work: &matcher.work)
    case .markdown:
      guard let embedded = matcher.document.embeddedHTML(in: element, work: &matcher.work) else {
        return MarkdownWriter.markdown(of: [element], in: matcher.document, work: &matcher.work, resolve: resolve)
      }
      return MarkdownWriter.markdown(of: [0], in: embedded, work: &matcher.work, resolve: resolve)
    case .json(let pointer):
      return ElementJSON.value(at: pointer, in: element, of: matcher.document, work: &matcher.work)?.text
    case .attribute(let name), .url(let name):
      guard let bytes = matcher.attribute(name, of: element) else { return nil }
      matcher.work -= bytes.count
      let text = String(decoding: bytes, as: UTF8.self)
      guard isURL else { return text }
      let url = resolve(text, matcher.document.bases(of: element, work: &matcher.work))
      matcher.work -= Self.urlSteps + url.utf8.count
      return url
    }
  }
}
