/// A list of selectors that are relative to an item, such as one product of a list.
///
/// As in Scrapy, a selector begins at the item or at one of its descendants. It begins at the item alone if it starts
/// with `:scope`, a combinator or a pseudo-element. Only such a one leaves the item, or `div + div` would give the
/// next item to one that lacks the field.
package struct ItemSelector: Sendable {
  /// A set of steps. Those of one selector have consecutive bits.
  typealias Steps = UInt64

  /// One selector of the list, from left to right.
  struct Path {
    /// Each axis leads to its compound from the one before. The first has none if it is the item.
    var steps: [(axis: SelectorProgram.Axis?, compound: SelectorProgram.Compound)]
    let output: SelectorOutput
    /// Whether its last step is only the space before the pseudo-element.
    var endsInSpace = false
  }

  let program: SelectorProgram
  /// By step.
  private(set) var compounds: [SelectorProgram.Compound] = []
  private(set) var firstSteps: Steps = 0
  /// The first steps for an item in which `firstSteps` lead to no value; see `Selector.fallback`.
  private(set) var fallbackSteps: Steps = 0
  /// The steps of the selectors that begin at the item alone. Only these may continue at its siblings.
  private(set) var anchoredSteps: Steps = 0
  private(set) var lastSteps: Steps = 0
  /// The steps by the axis that leads to them.
  private(set) var descendantSteps: Steps = 0
  private(set) var childSteps: Steps = 0
  private(set) var nextSiblingSteps: Steps = 0
  private(set) var laterSiblingSteps: Steps = 0
  /// The last steps by their output. An element that several of them match counts once.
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

  /// As for a `Selector`.
  package var yieldsJSON: Bool { outputs.contains(where: \.output.isJSON) }

  /// - Returns: its first step.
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
