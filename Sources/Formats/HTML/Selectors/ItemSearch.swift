/// A page's items: the repeated elements, such as the products in a list, that a selector matched and from which
/// `ItemSearch` extracts values.
package struct PageItems {
  /// The items in document order. Items may be nested.
  package let elements: [HTMLDocument.Node]
  let document: HTMLDocument
  /// Whether each node is an item, indexed by node ID.
  private var isItem: [Bool]

  init(_ elements: [HTMLDocument.Node], in document: HTMLDocument) {
    self.elements = elements
    self.document = document
    isItem = Array(repeating: false, count: document.nodeCount)
    for element in elements { isItem[Int(element)] = true }
  }

  /// The items that are not nested in another item.
  var outermost: [HTMLDocument.Node] {
    var found: [HTMLDocument.Node] = []
    document.walk(0) { node, visit in
      if visit == .start, contains(node) { found.append(node) }
      return !contains(node)
    }
    return found
  }

  fileprivate func contains(_ node: HTMLDocument.Node) -> Bool { isItem[Int(node)] }
}

/// Extracts one field, such as the price, from each item of a page, in time linear in the page size.
///
/// The field has its own CSS selector. A step is one compound selector in it, so `p > b` has the steps `p` and `b`. The
/// search visits elements in document order, starting at the item, and keeps a bit set of the steps that may match
/// next. When the `~` combinator scans an item's siblings, it stops at the next item, because the siblings from there
/// on belong to that item.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
package struct ItemSearch {
  private typealias Node = HTMLDocument.Node
  private typealias Steps = ItemSelector.Steps

  /// An element whose descendants are being searched.
  private struct Frame {
    let element: Node
    /// The steps that may match at each of the element's children.
    let stepsForChildren: Steps
    /// The steps that may match at the element's next sibling because of a `+` or `~` combinator.
    let stepsForNextSibling: Steps
    /// The number of values that had been found before the element's descendants were searched.
    let valuesBefore: Int
  }

  /// The cache key for a search of a nested item's descendants.
  private struct NestedSearchKey: Hashable {
    let item: Node
    let stepsForChildren: Steps
  }

  private let selector: ItemSelector
  private let items: PageItems
  private let limit: Int
  private var matcher: SelectorMatcher
  private var frames: [Frame] = []
  /// The results of searching inside items that are nested in another item. Each is the first value found, or nil if
  /// there was none. If a page omits its items' end tags, each item is nested in the previous one, and searching them
  /// all would take quadratic time without this cache.
  private var cachedResults: [NestedSearchKey: String?] = [:]

  /// Creates a search that yields at most `limit` values per item.
  package init(_ selector: ItemSelector, in items: PageItems, limit: Int) {
    self.selector = selector
    self.items = items
    self.limit = limit
    matcher = SelectorMatcher(selector.program, in: items.document, work: 0)
  }

  /// Returns the field's values for `item` in document order, or nil if the `work` budget is exhausted.
  package mutating func values(
    of item: HTMLDocument.Node, work: inout Int, resolve: URLResolver = { reference, _ in reference }
  ) -> [String]? {
    let values = values(of: item, from: selector.firstSteps, work: &work, resolve)
    // If nothing was found, the fallback steps let `a ::attr(href)` match the `a` itself, as it does in Scrapy.
    guard values?.isEmpty == true, selector.fallbackSteps != 0 else { return values }
    return self.values(of: item, from: selector.fallbackSteps, work: &work, resolve)
  }

  private mutating func values(of item: Node, from first: Steps, work: inout Int, _ resolve: URLResolver) -> [String]? {
    var values = [String]()
    var next = Node?.some(item)
    // These are the steps that may match at `next` because of a `+` or `~` combinator. At the item itself, they are the
    // selector's first steps.
    var siblingSteps = first
    matcher.work = work
    while values.count < limit, matcher.work >= 0 {
      let inherited = frames.last?.stepsForChildren ?? 0
      guard let node = next, siblingSteps | inherited != 0 else {
        guard let frame = frames.popLast() else { break }
        if values.count == frame.valuesBefore { cacheResult(nil, in: frame, of: item) }
        next = matcher.document.nextSibling(of: frame.element)
        siblingSteps = frame.stepsForNextSibling
        continue
      }
      next = matcher.document.nextSibling(of: node)
      matcher.work -= 1
      guard matcher.document.kind(of: node) == .element else { continue }
      if frames.isEmpty, node != item, items.contains(node) { siblingSteps &= ~selector.laterSiblingSteps }
      let steps = siblingSteps | inherited
      let matched = matching(steps, at: node)
      if matched & selector.lastSteps != 0 { collect(matched, at: node, into: &values, resolve) }
      // A selector's steps have consecutive bits, so shifting left gives the step after each one that matched.
      let enabled = (matched & ~selector.lastSteps) << 1
      let stepsForChildren = (steps | enabled) & selector.descendantSteps | enabled & selector.childSteps
      siblingSteps = (steps | enabled) & selector.laterSiblingSteps | enabled & selector.nextSiblingSteps
      // Only an anchored selector (one that must start at the item, such as `+ dd`) may continue at the item's
      // siblings.
      if node == item { siblingSteps &= selector.anchoredSteps }
      guard values.count < limit, stepsForChildren != 0, let child = matcher.firstChild(of: node) else { continue }
      if items.contains(node),
        let cached = cachedResults[NestedSearchKey(item: node, stepsForChildren: stepsForChildren)]
      {
        if let value = cached { values.append(value) }
      } else {
        frames.append(
          Frame(
            element: node, stepsForChildren: stepsForChildren, stepsForNextSibling: siblingSteps,
            valuesBefore: values.count))
        next = child
        siblingSteps = 0
      }
    }
    while let frame = frames.popLast() { if limit == 1 { cacheResult(values.first, in: frame, of: item) } }
    work = max(0, matcher.work)
    return matcher.work >= 0 ? values : nil
  }

  /// Returns the subset of `steps` that match the element.
  private mutating func matching(_ steps: Steps, at element: Node) -> Steps {
    var remaining = steps
    var matched = Steps.zero
    while remaining != 0 {
      let step = remaining.trailingZeroBitCount
      // This clears the lowest set bit.
      remaining &= remaining - 1
      if matcher.matches(selector.compounds[step], element) { matched |= 1 << step }
    }
    return matched
  }

  private mutating func collect(_ matched: Steps, at element: Node, into values: inout [String], _ resolve: URLResolver)
  {
    for (output, steps) in selector.outputs where matched & steps != 0 && values.count < limit {
      if let value = output.value(of: element, asJSON: selector.yieldsJSON, &matcher, resolve) { values.append(value) }
    }
  }

  private mutating func cacheResult(_ value: String?, in frame: Frame, of item: Node) {
    guard frame.element != item, items.contains(frame.element) else { return }
    cachedResults[NestedSearchKey(item: frame.element, stepsForChildren: frame.stepsForChildren)] = .some(value)
  }
}
