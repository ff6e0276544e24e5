/// The HTML Standard's stack of open elements: the elements that the parser has started but not yet closed, outermost
/// first. The root, at index 0, is never popped.
///
/// An element's `traits` are the standard's parsing categories that it belongs to. Some mark it as the boundary of a
/// scope, at which a search of the stack stops. For example, `</div>` in a table cell cannot close a `div` outside it.
struct OpenElements {
  private var elements: [OpenElement] = []
  /// The number of open elements with each name, indexed by `NameID`. A lookup skips searching the stack if the count
  /// is zero.
  private var countsByName = [Int32](repeating: 0, count: Int(Tag.other.rawValue))
  /// Whether each node is on the stack, indexed by node ID.
  private var isOpen: [Bool] = []

  var count: Int { elements.count }
  var current: OpenElement { elements[elements.count - 1] }
  var isInForeignElement: Bool { !elements.isEmpty && current.namespace != .html }

  subscript(index: Int) -> OpenElement { elements[index] }

  func contains(_ node: Node) -> Bool { node >= 0 && node < isOpen.count && isOpen[Int(node)] }

  /// Returns whether an element with this name is open, in any namespace.
  func contains(name: NameID) -> Bool { name.index < countsByName.count && countsByName[Int(name.index)] > 0 }

  func index(of node: Node) -> Int? { contains(node) ? elements.lastIndex { $0.node == node } : nil }

  func index(of tag: Tag) -> Int? { index(of: tag, in: []) }

  func index(of tag: Tag, in scope: OpenElement.Traits) -> Int? {
    contains(name: tag.name) ? index(in: scope) { $0.tag == tag } : nil
  }

  /// Searches from the innermost element outward and returns the index of the first one that satisfies `matches`.
  /// Returns nil if there is none, or if the search first reaches a scope boundary: a non-matching element that has one
  /// of the traits in `scope`. An empty `scope` searches the whole stack.
  @inline(__always)
  func index(in scope: OpenElement.Traits, where matches: (OpenElement) -> Bool) -> Int? {
    for index in elements.indices.reversed() {
      if matches(elements[index]) { return index }
      if !elements[index].traits.isDisjoint(with: scope) { break }
    }
    return nil
  }

  mutating func push(_ element: OpenElement) {
    register(element)
    elements.append(element)
  }

  mutating func insert(_ element: OpenElement, at index: Int) {
    register(element)
    elements.insert(element, at: index)
  }

  mutating func pop() {
    if elements.count > 1 { unregister(elements.removeLast()) }
  }

  /// Pops the element at `index` and all elements above it on the stack.
  mutating func pop(through index: Int) {
    while elements.count > max(index, 1) { pop() }
  }

  /// Pops the innermost `tag` element and all elements above it on the stack. Returns false, and pops nothing, if
  /// `index(of:in:)` finds no such element in `scope`.
  @discardableResult
  mutating func close(_ tag: Tag, in scope: OpenElement.Traits = .scope) -> Bool {
    guard let index = index(of: tag, in: scope) else { return false }
    pop(through: index)
    return true
  }

  /// Pops elements until the innermost one satisfies `matches` or is a `table`, a `template` or the root.
  mutating func clear(to matches: (Tag) -> Bool) {
    while !matches(current.tag), !current.traits.contains(.tableScope) { pop() }
  }

  /// The standard's "generate implied end tags": pops elements whose end tag is optional, such as `p` and `li`,
  /// stopping at a `kept` element.
  mutating func generateImpliedEndTags(except kept: Tag = .other) {
    while current.traits.contains(.hasImpliedEnd), current.tag != kept { pop() }
  }

  mutating func remove(at index: Int) { unregister(elements.remove(at: index)) }

  mutating func remove(_ range: Range<Int>) {
    for index in range { unregister(elements[index]) }
    elements.removeSubrange(range)
  }

  mutating func replaceNode(at index: Int, with node: Node) {
    unregister(elements[index])
    elements[index].node = node
    register(elements[index])
  }

  mutating func setTemplateMode(_ mode: InsertionMode) {
    if let index = index(of: .template) { elements[index].templateMode = mode }
  }

  /// The insertion mode that the open elements imply (the standard's "reset the insertion mode appropriately").
  var insertionMode: InsertionMode {
    for element in elements.reversed() {
      switch element.tag {
      case .td, .th: return .inCell
      case .tr: return .inRow
      case .tbody, .thead, .tfoot: return .inTableBody
      case .caption: return .inCaption
      case .colgroup: return .inColumnGroup
      case .table: return .inTable
      case .template: return element.templateMode
      case .head: return .inHead
      case .body: return .inBody
      case .frameset: return .inFrameset
      default: break
      }
    }
    return .afterHead
  }

  private mutating func register(_ element: OpenElement) {
    while countsByName.count <= element.name.index { countsByName.append(0) }
    if isOpen.count <= element.node { isOpen += repeatElement(false, count: Int(element.node) + 256) }
    countsByName[Int(element.name.index)] += 1
    isOpen[Int(element.node)] = true
  }

  private mutating func unregister(_ element: OpenElement) {
    countsByName[Int(element.name.index)] -= 1
    isOpen[Int(element.node)] = false
  }
}
