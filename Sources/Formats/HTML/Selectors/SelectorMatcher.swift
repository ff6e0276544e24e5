/// Matches compound CSS selectors against the elements of one document. A compound, such as `a.next[href]`, is a list
/// of conditions on one element. A `Compound` is its index in the `SelectorProgram`, the compiled form of a selector
/// list. A combinator is one more condition: `p > a` is an `a` whose parent matches `p`. So a whole selector is matched
/// through its subject, which is its rightmost compound.
///
/// A combinator requires a search along an axis, such as the ancestors or the earlier siblings. The result of each
/// search is cached for the nodes that it visited, so matching all elements takes time linear in the document size per
/// compound selector. Recursion depth depends on the selector, never on the document.
struct SelectorMatcher {
  typealias Node = HTMLDocument.Node
  typealias Compound = SelectorProgram.Compound

  /// The remaining work budget, which bounds the CPU time per page. Each operation subtracts its cost from it. Once it
  /// is negative, results are meaningless.
  var work: Int
  let document: HTMLDocument
  private let compounds: [[SelectorProgram.Condition]]
  /// The document's ID for each entry of `SelectorProgram.names`. Nil means that the name does not occur in the
  /// document.
  private let names: [NameID?]
  /// The element name that each compound requires, if any. Checking it first rejects most nodes cheaply.
  private let types: [NameID?]
  private let template: NameID?
  /// The cached search results, indexed by the compound that is searched for and then by node ID. Each compound is
  /// searched for along only one axis, so the axis is not part of the key. Allocated on first use.
  private var searchResults: [[Bool?]]
  private var positions = SiblingPositions()
  /// The index for `:contains()`, built on first use.
  private var textIndex: TextIndex?

  init(_ program: SelectorProgram, in document: HTMLDocument, work: Int) {
    self.document = document
    self.work = work
    compounds = program.compounds
    names = program.names.map(document.nameID)
    types = compounds.map { [names] in if case .type(let name) = $0.first { names[name] } else { nil } }
    template = document.nameID("template")
    searchResults = Array(repeating: [], count: compounds.count)
  }

  /// Returns the node's first child, or nil if the node is a `template`. As in browsers, selectors do not see the
  /// contents of a template.
  func firstChild(of node: Node) -> Node? { document.name(of: node) == template ? nil : document.firstChild(of: node) }

  /// Looks up an attribute and charges the cost to `work`. The parser may clone an unclosed formatting element, such as
  /// `a`, many times with all its attributes, so the page size alone does not bound the cost of these lookups.
  ///
  /// - Parameter name: an index into `names`.
  mutating func attribute(_ name: Int, of element: Node) -> ArraySlice<UInt8>? {
    guard let name = names[name] else { return nil }
    work -= document.attributes(of: element).count / 4
    return work < 0 ? nil : document.attribute(name, of: element)
  }

  mutating func matches(anyOf subjects: [Compound], _ element: Node) -> Bool {
    for subject in subjects where matches(subject, element) { return true }
    return false
  }

  mutating func matches(_ compound: Compound, _ node: Node) -> Bool {
    work -= 1
    if let type = types[compound], type != document.name(of: node) { return false }
    guard work >= 0, document.kind(of: node) == .element else { return false }
    for condition in compounds[compound] where !meets(condition, of: compound, node) { return false }
    return true
  }

  private mutating func meets(_ condition: SelectorProgram.Condition, of compound: Compound, _ element: Node) -> Bool {
    work -= 1
    switch condition {
    case .type(let name): return names[name] == document.name(of: element)
    case .attribute(let name, let test):
      guard let value = attribute(name, of: element) else { return false }
      return test?.matches(value, work: &work) ?? true
    case .position(let position):
      return position.contains(positions.index(of: element, position, in: document, work: &work))
    case .root: return document.parent(of: element) == 0
    case .empty: return isEmpty(element)
    case .contains(let phrase):
      if textIndex == nil { textIndex = TextIndex(document, work: &work) }
      return textIndex?.text(of: element, contains: phrase, work: &work) == true
    case .language(let test, let name):
      return search(from: element, along: .ancestor, for: compound) { matcher, node in
        guard matcher.document.kind(of: node) == .element else { return nil }
        return matcher.attribute(name, of: node).map { test.matches($0, work: &matcher.work) }
      }
    case .any(let subjects): return matches(anyOf: subjects, element)
    case .not(let subjects): return !matches(anyOf: subjects, element)
    case .related(let axis, let other): return hasMatch(other, along: axis, from: element)
    }
  }

  private mutating func isEmpty(_ element: Node) -> Bool {
    var child = firstChild(of: element)
    while let node = child, document.kind(of: node) == .comment {
      work -= 1
      child = document.nextSibling(of: node)
    }
    return child == nil
  }

  private mutating func hasMatch(_ compound: Compound, along axis: SelectorProgram.Axis, from element: Node) -> Bool {
    if axis == .descendant { return hasMatch(compound, below: element) }
    let first = axis == .child ? firstChild(of: element) : nextNode(axis, from: element)
    return search(from: first, along: axis, for: compound) { matcher, node in
      if matcher.matches(compound, node) { return true }
      let isAdjacent = axis == .parent || axis == .previousSibling || axis == .nextSibling
      return isAdjacent && matcher.document.kind(of: node) == .element ? false : nil
    }
  }

  private func nextNode(_ axis: SelectorProgram.Axis, from node: Node) -> Node? {
    switch axis {
    case .parent, .ancestor: document.parent(of: node)
    case .previousSibling, .earlierSibling: document.previousSibling(of: node)
    case .nextSibling, .laterSibling, .child, .descendant: document.nextSibling(of: node)
    }
  }

  /// Calls `decide` for `first` and then for each further node along the axis, until it returns a non-nil result.
  /// Returns that result, or false if there is none. The result is cached under `compound` for every node visited.
  private mutating func search(
    from first: Node?, along axis: SelectorProgram.Axis, for compound: Compound,
    decide: (inout SelectorMatcher, Node) -> Bool?
  ) -> Bool {
    guard first != nil, allocateCache(for: compound) else { return false }
    var last = first
    var result = false
    while let node = last {
      work -= 1
      if let known = searchResults[compound][Int(node)] ?? decide(&self, node) {
        result = known
        break
      }
      last = nextNode(axis, from: node)
    }
    var next = first
    while let node = next {
      searchResults[compound][Int(node)] = result
      next = node == last ? nil : nextNode(axis, from: node)
    }
    return result
  }

  /// Searches depth first for a descendant of `root` that matches `compound`. Caches, for the nodes searched, whether
  /// they have such a descendant.
  private mutating func hasMatch(_ compound: Compound, below root: Node) -> Bool {
    guard allocateCache(for: compound) else { return false }
    var node = root
    while work >= 0 {
      let known = searchResults[compound][Int(node)]
      if known == true { break }
      if known == nil, let child = firstChild(of: node) {
        node = child
      } else {
        while node != root, document.nextSibling(of: node) == nil {
          node = document.parent(of: node) ?? root
          searchResults[compound][Int(node)] = false
        }
        guard node != root, let sibling = document.nextSibling(of: node) else { return false }
        node = sibling
      }
      if matches(compound, node) { break }
    }
    while node != root {
      node = document.parent(of: node) ?? root
      searchResults[compound][Int(node)] = true
    }
    return true
  }

  /// Allocates the compound's cache if necessary. Returns false if `work` does not cover the allocation. Charging for
  /// the cache makes `work` a bound on memory too.
  private mutating func allocateCache(for compound: Compound) -> Bool {
    guard searchResults[compound].isEmpty else { return true }
    work -= document.nodeCount / 2
    if work >= 0 { searchResults[compound] = Array(repeating: nil, count: document.nodeCount) }
    return work >= 0
  }
}
