import JSON

/// Resolves a URL reference in a page to an absolute URL. The code that evaluates a selector must supply this closure,
/// because resolution depends on the page's URL and charset.
///
/// `bases` are the `xml:base` values that apply to the reference, outermost first. Each is relative to the one before
/// it.
package typealias URLResolver = (_ reference: String, _ bases: [String]) -> String

/// A selector's pseudo-element, such as `::text` or `::attr(href)`. It determines which value is extracted from a
/// matching element. Extraction is charged to the work budget (`SelectorMatcher.work`), a counter that bounds the CPU
/// time per page.
enum SelectorOutput: Equatable, Sendable {
  /// The element's content:
  /// - `text`: its text, including that of its descendants.
  /// - `ownText`: its text without that of its child elements.
  /// - `html`, `markdown`: the element serialized in that format.
  case text, ownText, html, markdown
  /// The value of an attribute. `name` is an index into `SelectorProgram.names`.
  case attribute(name: Int)
  /// Like `attribute`, but the value is resolved to an absolute URL.
  case url(name: Int)
  /// The value at this pointer when the element's text is parsed as JSON.
  case json(JSONPointer)

  /// The fixed cost of resolving one URL. It is subtracted from the work budget in addition to the URL's length,
  /// because parsing a URL costs more than copying it.
  static let urlResolutionCost = 32

  var attribute: Int? {
    switch self {
    case .attribute(let name), .url(let name): name
    case .text, .ownText, .html, .markdown, .json: nil
    }
  }

  var isURL: Bool { if case .url = self { true } else { false } }
  var isJSON: Bool { if case .json = self { true } else { false } }
  var hasURLs: Bool { isURL || self == .markdown }

  /// Extracts the value from `element`. Returns nil if the requested attribute or JSON value does not exist.
  ///
  /// - Parameter asJSON: whether to encode a non-JSON value as a JSON string. Callers pass true if any selector in the
  ///   list has `::json()`, so that all of the list's values are JSON.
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
      // In an XML feed, an element's text may itself be HTML. If so, that HTML is parsed and converted instead.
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
      matcher.work -= Self.urlResolutionCost + url.utf8.count
      return url
    }
  }
}
