/// The compiled form of a list of CSS selectors, which `SelectorMatcher` evaluates. It is a list of compound selectors
/// (conditions on a single element, such as `a.external[href]`).
///
/// A combinator is represented as one more condition of a compound selector: `a > b` is a `b` whose parent is an `a`,
/// and `a:has(> b)` is an `a` with a child that is a `b`.
struct SelectorProgram: Sendable {
  /// A compound selector, as an index into `compounds`.
  typealias Compound = Int

  /// A direction in the tree, relative to an element. `previousSibling` and `nextSibling` reach only the adjacent
  /// element, whereas `earlierSibling` and `laterSibling` reach siblings at any distance.
  enum Axis: Sendable {
    case parent, ancestor, previousSibling, earlierSibling
    case child, descendant, nextSibling, laterSibling
  }

  /// One test of an element. Each `name` is an index into `names`.
  /// - `any` and `not` require that the element matches at least one of the compounds, or none of them, respectively.
  /// - `related` requires that some element along the axis matches the compound.
  enum Condition: Sendable {
    case type(name: Int)
    case attribute(name: Int, AttributeTest?)
    case position(Position)
    case root, empty
    /// The `:contains()` test. The value is the phrase to find, with each run of whitespace collapsed to one space.
    case contains([UInt8])
    /// A test of the nearest `lang` attribute on the element or an ancestor. It is the only condition of its compound.
    case language(AttributeTest, name: Int)
    case any([Compound])
    case not([Compound])
    case related(Axis, Compound)
  }

  /// The `an+b` test of `:nth-child()` and related pseudo-classes. `step` is `a`, and `offset` is `b`.
  struct Position: Sendable {
    var step = 0
    var offset = 1
    var isFromEnd = false
    var isOfType = false

    /// Returns whether `index`, an element's 1-based position among its siblings, equals `an+b` for some `n` >= 0.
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
  /// The maximum length of a selector list's source text.
  static let maxBytes = 4_096
  /// The maximum number of compound selectors in one `SelectorProgram`. It bounds the matcher's recursion.
  static let maxCompounds = 256
  /// The maximum nesting depth of parentheses, which bounds the parser's recursion.
  static let maxDepth = 16
}
