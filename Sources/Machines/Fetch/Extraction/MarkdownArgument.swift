package import HTML
package import JSON
import Messages

/// The argument `markdown` of `http`: true for a page's main content, or a CSS selector that chooses the content.
package final class MarkdownArgument: Sendable {
  /// The name of the member in the task's result value.
  package static let field = "markdown"
  /// The work budget for one conversion, in steps. Each byte of output costs a step, so this also bounds the output
  /// size.
  package static let steps = 128 << 20

  private let selector: Selector?

  init(_ argument: Argument) throws(ArgumentError) {
    guard argument.value.bool == true || argument.value.kind == .string else {
      throw argument.invalid("must be true, false, or a CSS selector for the content")
    }
    selector = argument.value.kind == .string ? try argument.selector(Selector.init) : nil
    guard selector?.selectsElements != false else {
      throw argument.invalid("selects elements; omit its pseudo-element")
    }
  }

  /// Whether the arguments of a task ask for Markdown. Nothing is validated.
  package static func isRequested(in args: JSONValue) -> Bool {
    args[field].map { !$0.isNull && $0.bool != false } == true
  }

  /// Converts the selected content to Markdown. If the selector has no match, the page's main content is converted, and
  /// `isUnmatched` is true.
  package func convert(_ document: HTMLDocument, work: Int, resolve: URLResolver) throws(SelectionTooLarge)
    -> (markdown: String, isUnmatched: Bool)
  {
    var work = work
    let pointer = FetchArgument.markdown.pointer
    var chosen: MainContent?
    if let selector {
      guard let items = selector.items(in: document, work: &work) else {
        throw SelectionTooLarge(outOfStepsAt: pointer)
      }
      chosen = MainContent(items, work: &work)
    }
    let content = chosen ?? MainContent(of: document, work: &work)
    guard let markdown = content?.markdown(work: &work, resolve: resolve),
      markdown.utf8.count <= FetchLimits.markdownBytes
    else {
      throw SelectionTooLarge(message: "\(pointer) is too large for this page; select a part of it (--markdown-from)")
    }
    return (markdown, selector != nil && chosen == nil)
  }
}
