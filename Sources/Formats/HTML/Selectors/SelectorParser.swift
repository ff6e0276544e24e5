import JSON

/// A parser for CSS Selectors Level 3, plus these parts of Level 4: `:is`, `:where`, `:has`, selector lists in `:not`,
/// and the `i` and `s` attribute flags. It also supports the `:contains()` of jQuery and Scrapy.
///
/// The parser compiles the selectors into `program`, a table of compound selectors. A compound, such as `a.next[href]`,
/// is a list of conditions on one element, and a `Compound` is its index in that table. A selector may end in a
/// pseudo-element, such as `::text` or `::attr(href)`. This is its output: the value to extract from each match.
struct SelectorParser {
  private typealias Compound = SelectorProgram.Compound
  private typealias Condition = SelectorProgram.Condition
  private typealias Position = SelectorProgram.Position
  /// A combinator, as the axes (directions in the tree) that cross it. In `a > b`, `backward` leads from `b` to `a`
  /// (parent), and `forward` leads from `a` to `b` (child).
  private typealias Combinator = (backward: SelectorProgram.Axis, forward: SelectorProgram.Axis)

  private(set) var program = SelectorProgram()
  private var scanner: SelectorScanner
  /// The number of open parentheses.
  private var depth = 0

  init(_ text: String) { scanner = SelectorScanner(text) }

  /// Parses a selector list. The selectors with the same output, such as `::text`, form one group.
  ///
  /// `fallback` is tried on a page where `groups` yield no value. It contains `a::attr(href)` for each selector of the
  /// form `a ::attr(href)`; see `Selector.fallback`.
  mutating func groups() throws(SelectorError) -> (groups: [Selector.Group], fallback: [Selector.Group]) {
    var groups = [Selector.Group]()
    var fallback = [Selector.Group]()
    func add(_ subject: Compound, with output: SelectorOutput, to groups: inout [Selector.Group]) {
      if let index = groups.firstIndex(where: { $0.output == output }) {
        groups[index].subjects.append(subject)
      } else {
        groups.append(Selector.Group(output: output, subjects: [subject]))
      }
    }
    try forEachSelector { parser throws(SelectorError) in
      let (subject, beforeSpace) = try parser.complex()
      let output = try parser.output()
      add(subject, with: output, to: &groups)
      if let beforeSpace, output.attribute != nil { add(beforeSpace, with: output, to: &fallback) }
    }
    return (groups, fallback)
  }

  /// Parses a list of selectors that are relative to an item, such as one product in a list; see `ItemSelector`.
  mutating func paths() throws(SelectorError) -> [ItemSelector.Path] {
    var paths: [ItemSelector.Path] = []
    try forEachSelector { parser throws(SelectorError) in paths.append(try parser.path()) }
    return paths
  }

  private mutating func forEachSelector(_ parse: (inout Self) throws(SelectorError) -> Void) throws(SelectorError) {
    guard scanner.count <= SelectorLimits.maxBytes else {
      throw SelectorError(message: "it has more than \(SelectorLimits.maxBytes) bytes; shorten it")
    }
    scanner.skipWhitespace()
    if scanner.next == "/" || scanner.next == "." && scanner.peek(1) == "/" {
      throw scanner.error(
        "XPath is not supported; write CSS, such as div > a::attr(href), or script::json(/name) for a JSON pointer")
    }
    repeat {
      try parse(&self)
      scanner.skipWhitespace()
    } while scanner.skip(",")
    guard scanner.next == nil else { throw scanner.expected("',' or the end") }
  }

  private var isAtPseudoElement: Bool { scanner.next == ":" && scanner.peek(1) == ":" }

  /// Parses the optional pseudo-element at the end of a selector. The default is `::text`.
  private mutating func output() throws(SelectorError) -> SelectorOutput {
    let start = scanner.offset
    guard scanner.skip(":"), scanner.skip(":") else { return .text }
    switch scanner.keyword() {
    case "text": return .text
    case "own-text": return .ownText
    case "html": return .html
    case "markdown": return .markdown
    case "attr" where scanner.skip("("): return .attribute(name: try attributeArgument())
    case "url" where scanner.skip("("): return .url(name: try attributeArgument())
    case "json" where scanner.skip("("): return .json(try pointerArgument())
    default:
      let others = "::url(href), ::own-text, ::html, ::markdown or ::json(/name)"
      throw scanner.error("unknown pseudo-element; use ::text or ::attr(name), or else \(others)", at: start)
    }
  }

  private mutating func pointerArgument() throws(SelectorError) -> JSONPointer {
    scanner.skipWhitespace()
    let invalid = scanner.error("expected a JSON pointer, as in ::json(/offers/0/price); write a ~ in a name as ~0")
    let text = try scanner.string() ?? scanner.unquotedArgument()
    guard let pointer = JSONPointer(selecting: String(decoding: text, as: UTF8.self)) else { throw invalid }
    try scanner.expect(")")
    return pointer
  }

  private mutating func attributeArgument() throws(SelectorError) -> Int {
    scanner.skipWhitespace()
    guard let attribute = try scanner.string() ?? scanner.identifier() else {
      throw scanner.expected("an attribute name, as in ::attr(href)")
    }
    try scanner.expect(")")
    return program.index(ofName: String(decoding: attribute.map(\.lowercased), as: UTF8.self))
  }

  // MARK: Combinators

  /// Parses a complex selector: compound selectors joined by combinators.
  ///
  /// - Returns: `subject` is the rightmost compound selector. `beforeSpace` is nil unless a descendant combinator
  ///   directly precedes the pseudo-element. In `a ::attr(href)`, `subject` is an implied `*` and `beforeSpace` is the
  ///   `a`.
  private mutating func complex() throws(SelectorError) -> (subject: Compound, beforeSpace: Compound?) {
    scanner.skipWhitespace()
    var subject = try add(compound())
    var beforeSpace = Compound?.none
    while let combinator = combinator() {
      if combinator.forward == .descendant, isAtPseudoElement { beforeSpace = subject }
      subject = try add(compound() + [.related(combinator.backward, subject)])
    }
    return (subject, beforeSpace)
  }

  private mutating func path() throws(SelectorError) -> ItemSelector.Path {
    scanner.skipWhitespace()
    var lookahead = scanner
    let startsWithScope = lookahead.skip(":") && lookahead.keyword() == "scope"
    if startsWithScope { scanner = lookahead }
    let isAnchored = startsWithScope || isAtPseudoElement || [">", "+", "~"].contains(scanner.next)
    let first = isAnchored ? try subclasses() : try compound()
    var steps: [(axis: SelectorProgram.Axis?, compound: Compound)] = [(isAnchored ? nil : .descendant, try add(first))]
    var endsInSpace = false
    while let axis = combinator()?.forward {
      endsInSpace = axis == .descendant && isAtPseudoElement
      steps.append((axis, try add(compound())))
    }
    return ItemSelector.Path(steps: steps, output: try output(), endsInSpace: endsInSpace)
  }

  /// Parses one relative selector in the argument of `:has`. Unlike other selectors, it is matched from left to right,
  /// starting at the element that `:has` tests.
  private mutating func relative() throws(SelectorError) -> Compound {
    var steps: [(axis: SelectorProgram.Axis, conditions: [Condition])] = []
    var next: Combinator? = combinator() ?? (.ancestor, .descendant)
    while let axis = next?.forward {
      steps.append((axis, try compound()))
      next = combinator()
    }
    var rest: [Condition] = []
    for step in steps.reversed() { rest = [.related(step.axis, try add(step.conditions + rest))] }
    return try add(rest)
  }

  private mutating func combinator() -> Combinator? {
    let hasWhitespace = scanner.skipWhitespace()
    defer { scanner.skipWhitespace() }
    if scanner.skip(">") { return (.parent, .child) }
    if scanner.skip("+") { return (.previousSibling, .nextSibling) }
    if scanner.skip("~") { return (.earlierSibling, .laterSibling) }
    guard hasWhitespace, scanner.next != nil, scanner.next != ",", scanner.next != ")" else { return nil }
    // Scrapy users write `p ::text` for all the text in a `p`. In this parser `p::text` already selects all that text,
    // so the space is ignored. One character identifies `::text`, since no other pseudo-element starts with "t".
    return isAtPseudoElement && scanner.peek(2) == "t" ? nil : (.ancestor, .descendant)
  }

  private mutating func add(_ conditions: [Condition]) throws(SelectorError) -> Compound {
    guard program.compounds.count < SelectorLimits.maxCompounds else {
      throw scanner.error("it has more than \(SelectorLimits.maxCompounds) parts; simplify it")
    }
    return program.add(conditions)
  }

  // MARK: Simple selectors

  private mutating func compound() throws(SelectorError) -> [Condition] {
    let start = scanner.offset
    var conditions: [Condition] = []
    if !scanner.skip("*"), let name = scanner.keyword() { conditions.append(.type(name: program.index(ofName: name))) }
    if scanner.next == "|" { throw scanner.error("namespaces are not supported; write the name alone") }
    conditions += try subclasses()
    guard scanner.offset > start || isAtPseudoElement else {
      throw scanner.expected("a selector such as h1, .price or #main")
    }
    return conditions
  }

  /// Parses the subclass selectors (ID, class, attribute and pseudo-class) that follow a type selector.
  private mutating func subclasses() throws(SelectorError) -> [Condition] {
    var conditions: [Condition] = []
    while !isAtPseudoElement {
      if scanner.skip("#") {
        conditions.append(try shorthand(for: "id", .equals))
      } else if scanner.skip(".") {
        conditions.append(try shorthand(for: "class", .word))
      } else if scanner.skip("[") {
        conditions.append(try attribute())
      } else if scanner.skip(":") {
        conditions += try pseudoClass()
      } else {
        return conditions
      }
    }
    guard depth == 0 else { throw scanner.error("a pseudo-element cannot be in parentheses; move it to the end") }
    return conditions
  }

  /// Parses the name in `#id` or `.class`. Browsers reject a name that starts with a digit, but it is accepted here,
  /// since `#2024` is unambiguous.
  private mutating func shorthand(for name: String, _ kind: AttributeTest.Operator) throws(SelectorError) -> Condition {
    let value = scanner.word()
    guard !value.isEmpty else { throw scanner.expected("the \(name)") }
    return .attribute(name: program.index(ofName: name), AttributeTest(kind, value))
  }

  private mutating func attribute() throws(SelectorError) -> Condition {
    scanner.skipWhitespace()
    guard let name = scanner.keyword() else { throw scanner.expected("an attribute name, as in [href]") }
    scanner.skipWhitespace()
    if scanner.skip("]") { return .attribute(name: program.index(ofName: name), nil) }
    guard let kind = scanner.next.flatMap(AttributeTest.Operator.init), kind == .equals || scanner.peek(1) == "=" else {
      throw scanner.expected("']' or one of = ~= |= ^= $= *=")
    }
    if kind != .equals { _ = scanner.skip(kind.rawValue) }
    try scanner.expect("=")
    scanner.skipWhitespace()
    let start = scanner.offset
    let quoted = try scanner.string()
    let value = quoted ?? scanner.word()
    scanner.skipWhitespace()
    let flag = scanner.keyword()
    scanner.skipWhitespace()
    guard quoted != nil || !value.isEmpty, flag == nil || flag == "i" || flag == "s", scanner.skip("]") else {
      throw scanner.error("expected a value in quotes and then ']', as in [href=\"/a b\"]", at: start)
    }
    let ignoresCase = flag.map { $0 == "i" } ?? AttributeTest.caseInsensitiveNames.contains(name)
    return .attribute(name: program.index(ofName: name), AttributeTest(kind, value, ignoresCase: ignoresCase))
  }

  // MARK: Pseudo-classes

  private mutating func pseudoClass() throws(SelectorError) -> [Condition] {
    let start = scanner.offset - 1
    guard let name = scanner.keyword() else { throw scanner.expected("a pseudo-class such as :first-child") }
    if scanner.skip("(") {
      guard depth < SelectorLimits.maxDepth else {
        throw scanner.error("it has more than \(SelectorLimits.maxDepth) levels of parentheses; simplify it")
      }
      depth += 1
      defer { depth -= 1 }
      scanner.skipWhitespace()
      guard let condition = try function(name) else { throw unsupportedPseudoClass(name, at: start) }
      try scanner.expect(")")
      return [condition]
    }
    let isOfType = name.hasSuffix("type")
    let first = Position(isOfType: isOfType)
    let last = Position(isFromEnd: true, isOfType: isOfType)
    switch name {
    case "root": return [.root]
    case "empty": return [.empty]
    case "first-child", "first-of-type": return [.position(first)]
    case "last-child", "last-of-type": return [.position(last)]
    case "only-child", "only-of-type": return [.position(first), .position(last)]
    // There is no user interaction, so these never match.
    case "visited", "hover", "active", "focus", "target": return [.any([])]
    default:
      guard let definition = Self.definition(of: name) else { throw unsupportedPseudoClass(name, at: start) }
      return [try expand(definition, at: start)]
    }
  }

  private mutating func function(_ name: String) throws(SelectorError) -> Condition? {
    switch name {
    case "is", "where": return .any(try list())
    case "not": return .not(try list())
    case "has": return .any(try list(isRelative: true))
    case "nth-child", "nth-last-child", "nth-of-type", "nth-last-of-type":
      var position = try anPlusB()
      position.isFromEnd = name.hasPrefix("nth-last")
      position.isOfType = name.hasSuffix("type")
      return .position(position)
    case "contains":
      let quoted = try scanner.string()
      var phrase: [UInt8] = []
      TextIndex.append((quoted ?? scanner.unquotedArgument())[...], to: &phrase)
      guard quoted != nil || !phrase.isEmpty else { throw scanner.expected("a text, as in :contains(\"Next page\")") }
      return .contains(phrase)
    case "lang":
      guard let language = try scanner.string() ?? scanner.identifier() else {
        throw scanner.expected("a language, as in :lang(en)")
      }
      let test = AttributeTest(.dashPrefix, language, ignoresCase: true)
      return .any([try add([.language(test, name: program.index(ofName: "lang"))])])
    default: return nil
    }
  }

  private mutating func list(isRelative: Bool = false) throws(SelectorError) -> [Compound] {
    var subjects: [Compound] = []
    repeat { subjects.append(isRelative ? try relative() : try complex().subject) } while scanner.skip(",")
    return subjects
  }

  /// Parses `an+b`, `odd` or `even`.
  private mutating func anPlusB() throws(SelectorError) -> Position {
    let invalid = scanner.error("expected a position such as 2, odd, even, 2n+1 or -n+3")
    var lookahead = scanner
    if let word = lookahead.keyword(), word == "odd" || word == "even" {
      scanner = lookahead
      return Position(step: 2, offset: word == "odd" ? 1 : 0)
    }
    let sign = sign() ?? 1
    let number = scanner.integer()
    guard scanner.skip("n") || scanner.skip("N") else {
      guard let number else { throw invalid }
      return Position(offset: sign * number)
    }
    var position = Position(step: sign * (number ?? 1), offset: 0)
    scanner.skipWhitespace()
    guard let offsetSign = self.sign() else { return position }
    scanner.skipWhitespace()
    guard let offset = scanner.integer() else { throw invalid }
    position.offset = offsetSign * offset
    return position
  }

  private mutating func sign() -> Int? { scanner.skip("-") ? -1 : scanner.skip("+") ? 1 : nil }

  /// Returns a selector that is equivalent to the pseudo-class `name`, such as `checked` (HTML standard, section
  /// 4.16.3). Returns nil for a pseudo-class that is not implemented this way.
  private static func definition(of name: String) -> String? {
    let control = ":is(button,input,select,textarea,fieldset)"
    return switch name {
    case "link", "any-link": "a[href],area[href]"
    case "checked": "input[checked]:is([type=checkbox],[type=radio]),option[selected]"
    case "enabled": ":is(\(control),optgroup,option):not(:disabled)"
    case "disabled":
      ":is(\(control),optgroup,option)[disabled],optgroup[disabled]>option,"
        + "\(control):is(fieldset[disabled]>*,fieldset[disabled]>:not(legend:first-of-type) *)"
    default: nil
    }
  }

  private mutating func expand(_ definition: String, at start: Int) throws(SelectorError) -> Condition {
    let outer = scanner
    defer { scanner = outer }
    scanner = SelectorScanner(definition)
    // A definition has valid syntax, so parsing it can fail only by exceeding a limit.
    guard let subjects = try? list() else { throw outer.error("it has too many parts; simplify it", at: start) }
    return .any(subjects)
  }

  private func unsupportedPseudoClass(_ name: String, at start: Int) -> SelectorError {
    let fix =
      switch name {
      case "text", "attr": "write ::text or ::attr(name), with two colons"
      case "own-text", "html", "markdown", "url", "json": "write ::\(name), with two colons"
      case "first", "last", "eq": "use :first-child, :last-child or :nth-of-type(2)"
      case "scope": "it can only begin the selector of an item's field"
      case "is", "where", "not", "has", "lang", "contains", "nth-child", "nth-last-child", "nth-of-type",
        "nth-last-of-type":
        "it needs an argument in parentheses"
      default: "use one of CSS level 3, :is() or :has(), or write a colon in a name as \\:"
      }
    return scanner.error("unsupported pseudo-class :\(name); \(fix)", at: start)
  }
}
