/// Moves the name of each tab of a tabbed interface into its panel (the content that the tab reveals), as a bold first
/// paragraph. `MainContent` does this before it converts a page to Markdown.
///
/// A page usually lists all tab names before the first panel. If the extracted text kept that order, a reader could not
/// find out which panel belongs to which tab.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
struct TabNames {
  /// The maximum number of wrapper elements that `pairByPosition` looks through around a tab list, and again around its
  /// panels.
  private static let maxWrappers = 2

  private let document: HTMLDocument
  /// The panel of each tab. A panel always follows its tab, so no move can make a node its own ancestor.
  private var panels: [Node: Node] = [:]
  /// The tabs seen so far, keyed by their panel's ID.
  private var tabsByPanelID: [ArraySlice<UInt8>: Node] = [:]
  /// The tabs seen so far, keyed by their own ID.
  private var tabsByID: [ArraySlice<UInt8>: Node] = [:]
  /// The tabs of the latest `tablist`.
  private var listedTabs: [Node] = []
  /// The latest `tablist` element.
  private var list: Node?

  /// Returns the document with the tab names moved. A name is moved only if the tab and its panel are descendants of
  /// the same node in `roots`. If `work` becomes negative, some names may not be moved.
  static func moved(in document: HTMLDocument, below roots: [Node], work: inout Int) -> HTMLDocument {
    let hasRadioOrCheckbox = document.containsAttribute(Tag.type.name) { $0.equals("radio") || $0.equals("checkbox") }
    guard hasRadioOrCheckbox || document.containsAttribute(.role, where: { $0.equals("tab") }) else { return document }
    var panels: [(key: Node, value: Node)] = []
    for root in roots {
      var search = TabNames(document: document)
      search.findPanels(below: root, work: &work)
      panels += search.panels.sorted { $0.key < $1.key }
    }
    guard !panels.isEmpty else { return document }
    return document.edited { tree in
      // An empty panel is skipped, since it has no text to label. A script would fill it when its tab is clicked.
      for (tab, panel) in panels where tree[panel].firstChild >= 0 {
        let paragraph = tree.makeElement(Tag.p.name, attributes: 0..<0)
        let name = tree.makeElement(Tag.strong.name, attributes: 0..<0)
        tree.moveChildren(of: tab, to: name)
        tree.insert(name, at: .init(parent: paragraph))
        tree.insert(paragraph, at: .init(parent: panel, before: tree[panel].firstChild))
      }
    }
  }

  private mutating func findPanels(below root: Node, work: inout Int) {
    let document = document
    document.walk(root) { node, visit in
      guard work >= 0, node != root else { return work >= 0 }
      guard visit == .end else {
        return document.kind(of: node) == .element && handleStart(node, root: root, work: &work)
      }
      if node == list { pairByPosition(after: node, root: root, work: &work) }
      return false
    }
  }

  /// Records the element if it is a tab, a tab list or a panel. Returns whether to visit its children.
  private mutating func handleStart(_ element: Node, root: Node, work: inout Int) -> Bool {
    guard document.name(of: element) != .label else {
      pair(label: element, root: root, work: &work)
      return false
    }
    let role = document.attribute(.role, of: element)
    if role?.equals("tab") == true {
      // If several tabs share one panel, the panel contains the text of the selected tab, so that tab takes precedence.
      if let id = document.attribute(.ariaControls, of: element),
        tabsByPanelID[id] == nil || document.hasAttribute(.ariaSelected, "true", element)
      {
        tabsByPanelID[id] = element
      }
      if let id = document.attribute(.id, of: element) { tabsByID[id] = element }
      listedTabs.append(element)
      return false
    }
    if role?.equals("tablist") == true {
      list = element
      listedTabs = []
    }
    if !tabsByPanelID.isEmpty, let id = document.attribute(.id, of: element),
      let tab = tabsByPanelID.removeValue(forKey: id)
    {
      panels[tab] = element
    } else if role?.equals("tabpanel") == true, let id = document.attribute(.ariaLabelledBy, of: element),
      let tab = tabsByID.removeValue(forKey: id)
    {
      panels[tab] = element
    }
    return ElementRole(of: element, in: document) != .hidden
  }

  /// Pairs the tabs of `list` with the panels that follow it, first with first and so on. This covers tabs that no ID
  /// links to a panel. Nothing is paired unless there are as many panels as tabs, because a name could end up in the
  /// wrong panel.
  private mutating func pairByPosition(after list: Node, root: Node, work: inout Int) {
    let outer = sequence(first: list, next: document.parent).prefix(1 + Self.maxWrappers).prefix { $0 != root }
    var first = outer.lazy.compactMap(document.nextElement).first
    for _ in 0..<Self.maxWrappers where first.map(isPanel) == false { first = first.flatMap(document.firstElement) }
    guard let first else { return }
    let found = Array(sequence(first: first, next: document.nextElement).prefix(while: isPanel))
    work -= found.count
    guard found.count == listedTabs.count else { return }
    for (tab, panel) in zip(listedTabs, found) where panels[tab] == nil { panels[tab] = panel }
  }

  private func isPanel(_ element: Node) -> Bool { document.hasAttribute(.role, "tabpanel", element) }

  /// Pairs `label` with its panel if it is a CSS-only tab, which is the label of a radio button or checkbox. Two
  /// layouts are recognized. In the first, each panel directly follows its label. In the second, the labels share one
  /// wrapper and the panels share the next; all of them are paired when `label` is the last element of its wrapper.
  private mutating func pair(label: Node, root: Node, work: inout Int) {
    guard document.attribute(.for, of: label) != nil, let parent = document.parent(of: label) else { return }
    if let next = document.nextElement(after: label) {
      let previous = sequence(first: label, next: document.previousSibling).dropFirst()
        .first { document.kind(of: $0) == .element }
      if isDivision(next), previous.map(isRadioOrCheckbox) == true { panels[label] = next }
      return
    }
    guard parent != root, let tabSet = document.parent(of: parent), let wrapper = document.nextElement(after: parent),
      document.nextElement(after: wrapper) == nil
    else { return }
    let labelsAndInputs = Array(document.elements(in: tabSet).dropLast(2)) + document.elements(in: parent)
    let labels = labelsAndInputs.filter { !isRadioOrCheckbox($0) }
    let found = Array(document.elements(in: wrapper))
    work -= labelsAndInputs.count + found.count
    guard labelsAndInputs.count == 2 * labels.count, labels.count == found.count, found.allSatisfy(isDivision),
      labels.allSatisfy({ document.name(of: $0) == .label })
    else { return }
    for (label, panel) in zip(labels, found) { panels[label] = panel }
  }

  /// Returns whether the element is a generic block, such as `div` or `section`.
  private func isDivision(_ element: Node) -> Bool { ElementRole(of: element, in: document) == .division }

  private func isRadioOrCheckbox(_ element: Node) -> Bool {
    document.name(of: element) == Tag.input.name
      && (document.hasAttribute(Tag.type.name, "radio", element)
        || document.hasAttribute(Tag.type.name, "checkbox", element))
  }
}
