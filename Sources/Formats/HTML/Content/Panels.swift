/// Finds collapsible panels (accordions, tabs and `details`) and their labels, so that main content extraction keeps
/// them. A label is the element that a user clicks to reveal a panel.
///
/// Panels and labels look like boilerplate, because they are hidden, are buttons, or have the class of a widget (a
/// small component such as a dropdown). Such evidence is called a signal (`BoilerplateSignal`), and makes an element a
/// candidate for removal. But their structure shows that they are content, so this type clears the signal of each.
struct Panels {
  /// The maximum size, in bytes, of an expand/collapse marker after a heading, such as a `+` or an arrow. Longer text
  /// is treated as content.
  private static let maxMarkerBytes = 3

  /// The page's visible elements in document order. An "outline index" is an index into it.
  private let outline: PageOutline
  /// The boilerplate signal of each element, by its index in `outline`.
  private var signals: [BoilerplateSignal?]
  /// The outline indexes of the elements that contain a panel or a label.
  private var wrappers: Set<Int> = []
  /// The outline indexes of the labels seen so far, keyed by the ID in their `aria-controls`. A label is paired only
  /// with a panel that follows it, so a "Show less" button after a panel is not taken for its label.
  private var labels: [ArraySlice<UInt8>: Int] = [:]
  /// The outline index after the latest label's last descendant. Labels nested in that label are ignored, so that
  /// clearing the signals of labels' descendants takes linear time.
  private var labelEnd = 0
  /// The outline index of the latest heading, and the lowest index at which that heading's panel can begin. It is reset
  /// to nil when visible text follows the heading, or when a container such as `div` is found to hold the whole panel.
  private var section: (heading: Int, start: Int)?

  /// Returns `signals` with the signals of panels and labels cleared, and the `widget` signals of their ancestors too.
  static func clearing(_ signals: [BoilerplateSignal?], in outline: PageOutline, root: Int) -> [BoilerplateSignal?] {
    var panels = Panels(outline: outline, signals: signals)
    outline.search(in: root) { index in
      guard outline[index].stats.text > 0, outline[index].role != .preformatted else { return false }
      panels.visit(index)
      return true
    }
    return panels.signals
  }

  private mutating func visit(_ index: Int) {
    let element = outline[index]
    var label = Int?.none
    var isPanel = element.tag == .details || outline[element.parent].tag == .details
    var controlledID = ArraySlice<UInt8>?.none
    var isToggle = element.tag == .button && signals[index] == nil
    for (name, value) in outline.document.attributes(of: element.node) {
      switch name {
      case .id where !labels.isEmpty && index >= labelEnd: label = labels.removeValue(forKey: value)
      case .role: isPanel = isPanel || value.equals("tabpanel")
      case .hidden: isPanel = isPanel || value.equals("until-found")
      case .ariaControls: controlledID = value
      case .ariaExpanded: isToggle = true
      default: break
      }
    }
    if index >= labelEnd, element.tag == .summary || controlledID != nil, !opensPopup(element) {
      labelEnd = element.end
      if let controlledID { labels[controlledID] = index }
      if element.tag == .summary { label = index }
    }
    let heading = heading(before: index, isToggle: isToggle && !opensPopup(element))
    guard isPanel || label != nil || heading != nil, isText(index) else { return }
    clearSignals(index)
    if let heading { clearSignals(heading) }
    guard let label else { return }
    clearSignals(label)
    for part in label..<outline[label].end where signals[part] == .widget { signals[part] = nil }
  }

  /// Updates `section` for the element at `index`. If that element is a hidden block that directly follows a heading,
  /// returns the heading's outline index.
  ///
  /// - Parameter isToggle: whether the element is a button that may expand a panel. Such a button counts as a heading.
  private mutating func heading(before index: Int, isToggle: Bool) -> Int? {
    let element = outline[index]
    let isHeading = element.role == .heading && element.tag != .h1 || element.tag == .dt
    if isHeading || isToggle && index >= section?.start ?? 0, signals[index] != .hidden {
      section = (index, element.end)
    }
    guard let (heading, start) = section, index >= start else { return nil }
    guard signals[index] == .hidden, element.role.isBlock, element.stats.text > Self.maxMarkerBytes else {
      if element.ownText > Self.maxMarkerBytes { section = nil }
      return nil
    }
    // A container such as `div` holds the whole panel, so the section ends with it. A paragraph may be one of several,
    // so the heading also applies to the next hidden block.
    section = element.role == .division ? nil : (heading, element.end)
    return outline[element.parent].ownText > Self.maxMarkerBytes || isStatus(element) ? nil : heading
  }

  /// Returns whether the element is a status message that a script reveals, such as "Your message has been sent".
  private func isStatus(_ element: PageOutline.Element) -> Bool {
    let document = outline.document
    let node = element.node
    return document.hasAttribute(.role, "alert", node) || document.hasAttribute(.role, "status", node)
      || document.attribute(.ariaLive, of: node) != nil
  }

  private func opensPopup(_ element: PageOutline.Element) -> Bool {
    outline.document.attribute(.ariaHasPopup, of: element.node)?.equals("false") == false
  }

  /// Returns whether the element holds text for reading. Menus, forms and dialogs are revealed in the same ways as
  /// panels, and this test excludes them.
  private func isText(_ index: Int) -> Bool {
    if case .overlay = signals[index] { return false }
    let stats = outline[index].stats
    let isSentenceWithOneLink = stats.links == 1 && stats.sentencesWithLinks == 1
    return (isSentenceWithOneLink || !stats.isMostlyLinksOrControls) && !outline[index].hasTextField
  }

  /// Clears the element's signal if it is `hidden`, `widget` or `control`, and the `widget` signals of its ancestors.
  private mutating func clearSignals(_ index: Int) {
    if signals[index]?.isForSmallElements == true { signals[index] = nil }
    var wrapper = outline[index].parent
    while wrappers.insert(wrapper).inserted {
      if signals[wrapper] == .widget { signals[wrapper] = nil }
      wrapper = outline[wrapper].parent
    }
  }
}
