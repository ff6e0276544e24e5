/// The compiled form of a list of CSS selectors.
///
/// A combinator is represented as one more condition of a compound selector: `a > b` is a `b` whose parent is an `a`,
/// and `a:has(> b)` is an `a` with a child that is a `b`.
struct SelectorProgram: Sendable {
  /// A compound selector, as an index into `compounds`.
  typealias Compound = Int

  /// A direction in the tree, relative to an element. `previousSibling` and `nextSibling` are the adjacent elements,
  /// whereas `earlierSibling` and `laterSibling` are at any distance.
  enum Axis: Sendable {
    case parent, ancestor, previousSibling, earlierSibling
    case child, descendant, nextSibling, laterSibling
  }

  /// One test of an element. Each `name` is an index into `names`.
  enum Condition: Sendable {
    case type(name: Int)
    case attribute(name: Int, AttributeTest?)
    case position(Position)
    case root, empty
    /// The phrase of `:contains()`, with its whitespace collapsed.
    case contains([UInt8])
    /// A test of the nearest `lang` attribute on the element or an ancestor. It is the only condition of its compound.
    case language(AttributeTest, name: Int)
    case any([Compound])
    case not([Compound])
    case related(Axis, Compound)
  }

  /// The `an+b` test of `:nth-child()` and related pseudo-classes.
  struct Position: Sendable {
    var step = 0
    var offset = 1
    var isFromEnd = false
    var isOfType = false

    /// Returns whether the 1-based `index` matches.
    func contains(_ index: Int) -> Bool {
      step == 0 ? index == offset : (index - offset) % step == 0 && (index - offset) / step >= 0
    }
  }

  /// The conditions of each compound selector. An element matches a compound if it meets all of them.
  private(set) var compounds: [[Condition]] = []
  /// The element and attribute names that the selectors use, in lowercase.
  private(set) var names: [String] = []

  /// Whether a match may depend on what follows the element's start tag.
  var looksAhead: Bool {
    compounds.joined().contains { condition in
      switch condition {
      case .empty, .contains: true
      case .position(let position): position.isFromEnd
      case .related(let axis, _): [.child, .descendant, .nextSibling, .laterSibling].contains(axis)
      case .type, .attribute, .root, .language, .any, .not: false
      }
    }
  }

  /// Whether any selector uses `:contains()`.
  var usesContains: Bool { compounds.joined().contains { if case .contains = $0 { true } else { false } } }

  mutating func add(_ conditions: [Condition]) -> Compound {
    compounds.append(conditions)
    return compounds.count - 1
  }

  mutating func index(ofName name: String) -> Int {
    if let index = names.firstIndex(of: name) { return index }
    names.append(name)
    return names.count - 1
  }
}

enum SelectorLimits {
  /// The maximum length of a selector list.
  static let maxBytes = 4_096
  /// The maximum number of compound selectors, which bounds the matcher's recursion.
  static let maxCompounds = 256
  /// The maximum nesting depth of parentheses, which bounds the parser's recursion.
  static let maxDepth = 16
}
