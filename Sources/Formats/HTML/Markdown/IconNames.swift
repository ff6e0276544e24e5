/// Produces text for a table cell that contains only icons, when HTML is converted to Markdown. Without this text, a
/// cell with a check mark would be empty, and a reader would take it for "no".
///
/// An icon's accessible name (such as its `aria-label` or `alt`) is used if it has one. An icon without a name is
/// described by its classes, and its meaning is not guessed. Distinct SVG drawings are also numbered, so that a reader
/// can see which cells are alike.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
struct IconNames {
  /// The maximum number of bytes that are read from a `class` attribute.
  private static let maxClassBytes = 60
  /// The substrings of a class that suggest an icon.
  private static let iconClassHints = ["check", "cross", "fa-", "icon", "tick", "yes"]

  /// The number assigned to each SVG drawing, keyed by its markup.
  private var drawings: [String: Int] = [:]

  mutating func text(of cell: Node, in document: HTMLDocument, work: inout Int) -> [UInt8] {
    var text: [UInt8] = []
    document.walk(cell) { node, visit in
      guard visit == .start, work >= 0, document.kind(of: node) == .element else { return false }
      for (_, value) in document.attributes(of: node) { work -= 1 + value.count }
      let style = document.attribute(Tag.style.name, of: node)
      guard document.attribute(.hidden, of: node) == nil, style?.isHidingStyle != true else { return false }
      let name = Self.name(of: node, in: document, work: &work) ?? description(of: node, in: document, work: &work)
      text += (name ?? []) + [0x20]
      return name == nil && ElementRole(of: node, in: document) != .hidden
    }
    return text
  }

  /// Returns the first of these that the element has, or nil: its accessible name, a symbol for its state if it is a
  /// checkbox, or its text if it is a glyph.
  private static func name(of element: Node, in document: HTMLDocument, work: inout Int) -> [UInt8]? {
    for name in [NameID.ariaLabel, .alt, Tag.title.name] {
      if let value = document.attribute(name, of: element), !value.allSatisfy(\.isSpace) { return Array(value) }
    }
    let tag = Tag(document.name(of: element))
    if tag == .input, document.hasAttribute(Tag.type.name, "checkbox", element) {
      return Array((document.attribute(.checked, of: element) == nil ? "☐" : "☑").utf8)
    }
    // `aria-hidden` hides an element only from screen readers. If such an element has no child elements, its text is
    // taken to be a glyph, or the name of a glyph in an icon font.
    let isGlyph = document.hasAttribute(.ariaHidden, "true", element) && document.firstElement(in: element) == nil
    let title = tag == .svg ? document.elements(in: element).first { document.name(of: $0) == Tag.title.name } : nil
    guard let source = title ?? (isGlyph ? element : nil) else { return nil }
    let text = ElementText(document).text(of: source, work: &work)
    return text.isEmpty ? nil : Array(text.utf8)
  }

  /// Returns a placeholder for an icon without a name, such as `(icon: bi-check)`, or `(icon 1)` for an SVG drawing.
  /// Returns nil if the element is not recognized as an icon.
  private mutating func description(of element: Node, in document: HTMLDocument, work: inout Int) -> [UInt8]? {
    let tag = Tag(document.name(of: element))
    guard tag == .svg || (tag == .i || tag == .span) && document.firstChild(of: element) == nil else { return nil }
    let classes = Self.classes(of: element, in: document)
    guard tag == .svg else {
      // An empty `span` may also be a placeholder that a script fills, so it needs further evidence to count as an
      // icon.
      let isIcon =
        tag == .i || document.hasAttribute(.ariaHidden, "true", element)
        || Self.iconClassHints.contains { classes.utf8.firstRange(of: $0.utf8) != nil }
      return isIcon && !classes.isEmpty ? Array("(icon: \(classes))".utf8) : nil
    }
    let drawing = document.elements(in: element).map { ElementMarkup.of($0, in: document, work: &work) }.joined()
    let number = drawings[drawing] ?? drawings.count + 1
    drawings[drawing] = number
    return Array("(icon \(number)\(classes.isEmpty ? "" : ": ")\(classes))".utf8)
  }

  /// Returns the element's classes, except those that are a prefix of another one. This drops the name of the icon set:
  /// `bi bi-check` becomes `bi-check`.
  private static func classes(of element: Node, in document: HTMLDocument) -> String {
    let words = document.attribute(.class, of: element)?.prefix(maxClassBytes).split(whereSeparator: \.isSpace) ?? []
    let specific = words.filter { word in !words.contains { $0.count > word.count && $0.starts(with: word) } }
    return specific.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
  }
}
