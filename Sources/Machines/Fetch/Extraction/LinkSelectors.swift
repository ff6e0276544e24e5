package import HTML
import JSON
import Messages

/// The `follow` argument of an `http` task: CSS selectors for the only links that a crawl follows.
package struct LinkSelectors: Sendable {
  /// The member of a page's result value that says, for each selector, whether it matched a link to another page.
  package static let field = "follow_matches"

  private let selectors: [Selector]

  init(_ argument: Argument) throws(ArgumentError) {
    let texts = argument.value.kind == .array ? try argument.elements() : [argument]
    guard (1...FetchLimits.extractedFields).contains(texts.count) else {
      throw argument.invalid("must be a CSS selector, or a list of 1 to \(FetchLimits.extractedFields)")
    }
    selectors = try texts.map { text throws(ArgumentError) in
      let selector = try text.selector(Selector.init)
      guard !selector.yieldsJSON else { throw text.invalid("selects links, not JSON; write a selector such as a.next") }
      return selector
    }
  }

  /// Returns the links that each selector matches. `work` is the work budget, which bounds the CPU time.
  package func links(in document: HTMLDocument, work: Int) throws(SelectionTooLarge) -> [[PageLinks.Link]] {
    var work = work
    return try selectors.map { selector throws(SelectionTooLarge) in
      guard let links = selector.links(in: document, work: &work) else {
        throw SelectionTooLarge(outOfStepsAt: FetchArgument.follow.pointer)
      }
      return links
    }
  }
}
