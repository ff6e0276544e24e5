/// A list of CSS selectors that are relative to an item. An item is one of a page's repeated elements, such as a
/// product in a list. `ItemSearch` uses the list to extract one field, such as the price, from each item. A selector
/// may end in a pseudo-element, such as `::text` or `::attr(href)`. This is its output: the value to extract from a
/// match.
///
/// As in Scrapy, a selector starts matching at the item or at any of its descendants. A selector that starts with
/// `:scope`, a combinator or a pseudo-element is "anchored": it starts matching only at the item.
///
/// Only an anchored selector, such as `+ dd`, can match outside the item. Without this restriction, `div + div` would
/// match a `div` item and the next item, and return the wrong item's value.
package struct ItemSelector: Sendable {
  /// A bit set of steps, where a step is one compound selector: `p > b.price` has the steps `p` and `b.price`. The
  /// steps of one selector have consecutive bits.
  typealias Steps = UInt64

  /// One selector of the list, from left to right.
  struct Path {
    /// The compound selectors, each with the axis (the direction in the tree, such as child) that leads to it from the
    /// previous one. The first axis is nil if the selector is anchored, and `.descendant` if it is not.
    var steps: [(axis: SelectorProgram.Axis?, compound: SelectorProgram.Compound)]
    let output: SelectorOutput
    /// Whether a descendant combinator (a space) directly precedes the pseudo-element, as in `a ::attr(href)`. The last
    /// step is then an implied `*`.
    var endsInSpace = false
  }

  /// The compiled compound selectors. A `SelectorProgram.Compound` is an index into them.
  let program: SelectorProgram
  /// The compound selector of each step.
  private(set) var compounds: [SelectorProgram.Compound] = []
  /// The first step of each selector.
  private(set) var firstSteps: Steps = 0
  /// The first steps to try if `firstSteps` yield no value for an item. They make `a ::attr(href)` match the `a`
  /// itself, as in Scrapy; see `Selector.fallback`.
  private(set) var fallbackSteps: Steps = 0
  /// The steps of the selectors that are anchored to the item. Only these may continue at the item's siblings.
  private(set) var anchoredSteps: Steps = 0
  /// The last step of each selector.
  private(set) var lastSteps: Steps = 0
  /// The steps, grouped by the axis that leads to them.
  private(set) var descendantSteps: Steps = 0
  private(set) var childSteps: Steps = 0
  private(set) var nextSiblingSteps: Steps = 0
  private(set) var laterSiblingSteps: Steps = 0
  /// The last steps, grouped by output. An element that matches several steps of one group yields that output only
  /// once.
  private(set) var outputs: [(output: SelectorOutput, steps: Steps)] = []

  package init(_ text: String) throws(SelectorError) {
    var parser = SelectorParser(text)
    let paths = try parser.paths()
    program = parser.program
    guard paths.reduce(0, { $0 + $1.steps.count }) <= Steps.bitWidth else {
      throw SelectorError(message: "it has more than \(Steps.bitWidth) parts; simplify it")
    }
    for path in paths { firstSteps |= add(path) }
    for var path in paths where path.endsInSpace && path.output.attribute != nil {
      path.steps.removeLast()
      if compounds.count + path.steps.count <= Steps.bitWidth { fallbackSteps |= add(path) }
    }
  }

  package var hasURLs: Bool { outputs.contains(where: \.output.hasURLs) }

  /// Whether any selector has `::json()`. If so, every value is JSON text, including those of other pseudo-elements.
  package var yieldsJSON: Bool { outputs.contains(where: \.output.isJSON) }

  /// Adds the steps of `path` and returns the bit of its first step.
  private mutating func add(_ path: Path) -> Steps {
    let first: Steps = 1 << compounds.count
    for (axis, compound) in path.steps {
      let step: Steps = 1 << compounds.count
      compounds.append(compound)
      if path.steps[0].axis == nil { anchoredSteps |= step }
      if axis == .descendant { descendantSteps |= step }
      if axis == .child { childSteps |= step }
      if axis == .nextSibling { nextSiblingSteps |= step }
      if axis == .laterSibling { laterSiblingSteps |= step }
    }
    let last: Steps = 1 << (compounds.count - 1)
    lastSteps |= last
    if let index = outputs.firstIndex(where: { $0.output == path.output }) {
      outputs[index].steps |= last
    } else {
      outputs.append((path.output, last))
    }
    return first
  }
}
