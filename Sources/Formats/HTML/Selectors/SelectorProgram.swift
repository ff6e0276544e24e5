/// Parsed selectors. A combinator is one more condition of a compound selector: `a > b` is a `b` whose parent is an
/// `a`, and `a:has(> b)` is an `a` with a child that is a `b`.
struct SelectorProgram: Sendable {
  /// An index of `compounds`.
  typealias Compound = Int

  enum Axis: Sendable {
    case parent, ancestor, previousSibling, earlierSibling
    case child, descendant, nextSibling, laterSibling
  }

  /// Names are indexes of `names`.
  enum Condition: Sendable {
    case type(name: Int)
    case attribute(name: Int, AttributeTest?)
    case position(Position)
    case root, empty
    /// A phrase whose whitespace is collapsed.
    case contains([UInt8])
    /// A test of the nearest `lang` attribute, at the element or above it. It is alone in its compound.
    case language(AttributeTest, name: Int)
    case any([Compound])
    case not([Compound])
    case related(Axis, Compound)
  }

  /// `:nth-child(an+b)` and its relatives.
  struct Position: Sendable {
    var step = 0
    var offset = 1
    var isFromEnd = false
    var isOfType = false

    /// - Parameter index: counted from 1.
    func contains(_ index: Int) -> Bool {
      step == 0 ? index == offset : (index - offset) % step == 0 && (index - offset) / step >= 0
    }
  }

  /// An element matches a compound if it meets all its conditions.
  private(set) var compounds: [[Condition]] = []
  /// Of elements and attributes, in lower case.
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

  var readsText: Bool { compounds.joined().contains { if case .contains = $0 { true } else { false } } }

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
  static let bytes = 4_096
  /// Bounds the matcher's recursion.
  static let compounds = 256
  /// Of parentheses; bounds the parser's recursion.
  static let depth = 16
}
