/// An entry of the HTML parser's stack of open elements.
struct OpenElement {
  enum Namespace { case html, svg, mathML }

  /// The categories of the HTML Standard's parsing section that an element belongs to.
  struct Traits: OptionSet {
    let rawValue: UInt8

    /// The standard's "special" category: elements with parsing rules of their own, such as `div` and `table`.
    static let special = Traits(rawValue: 1)
    /// The element is closed by the standard's "generate implied end tags" step.
    static let hasImpliedEnd = Traits(rawValue: 2)
    /// An SVG or MathML element whose content is parsed as HTML.
    static let htmlIntegrationPoint = Traits(rawValue: 4)
    /// A MathML text element, whose text and most start tags are parsed as HTML.
    static let textIntegrationPoint = Traits(rawValue: 8)
    // The standard's four kinds of scope. Each trait marks the elements that bound that scope. For example, a search
    // for an element "in button scope" starts at the innermost open element and stops at the first one with
    // `buttonScope`.
    static let scope = Traits(rawValue: 16)
    static let listItemScope = Traits(rawValue: 32)
    static let buttonScope = Traits(rawValue: 64)
    static let tableScope = Traits(rawValue: 128)

    /// The traits of a special element that bounds every kind of scope except table scope.
    static let boundary: Traits = [.special, .scope, .listItemScope, .buttonScope]
  }

  var node: Node
  let name: NameID
  /// The element's tag. It is `.other` for an SVG or MathML element, so that no rule for an HTML element applies to it.
  let tag: Tag
  let namespace: Namespace
  var traits: Traits
  /// The insertion mode (the state of the tree builder) for the element's contents, if it is a `template`.
  var templateMode = InsertionMode.inTemplate

  init(_ node: Node, name: NameID, namespace: Namespace = .html) {
    self.node = node
    self.name = name
    self.namespace = namespace
    tag = namespace == .html ? Tag(name) : .other
    switch (namespace, Tag(name)) {
    case (.html, let tag): traits = Self.traits(of: tag)
    case (.svg, .foreignobject), (.svg, .desc), (.svg, .title): traits = [.boundary, .htmlIntegrationPoint]
    case (.mathML, .mi), (.mathML, .mo), (.mathML, .mn), (.mathML, .ms), (.mathML, .mtext):
      traits = [.boundary, .textIntegrationPoint]
    case (.mathML, .annotationXML): traits = .boundary
    default: traits = []
    }
  }

  /// Whether text and most start tags in this element follow the rules for HTML content.
  var containsHTML: Bool {
    namespace == .html || !traits.isDisjoint(with: [.htmlIntegrationPoint, .textIntegrationPoint])
  }

  private static func traits(of tag: Tag) -> Traits {
    switch tag {
    case .html, .table, .template: [.boundary, .tableScope]
    case .applet, .caption, .td, .th, .marquee, .object, .select: .boundary
    case .ol, .ul: [.special, .listItemScope]
    case .button: [.special, .buttonScope]
    case .dd, .dt, .li, .p: [.special, .hasImpliedEnd]
    case .optgroup, .option, .rb, .rp, .rt, .rtc: .hasImpliedEnd
    case .address, .area, .article, .aside, .base, .basefont, .bgsound, .blockquote, .body, .br, .center, .col,
      .colgroup, .details, .dir, .div, .dl, .embed, .fieldset, .figcaption, .figure, .footer, .form, .frame, .frameset,
      .h1, .h2, .h3, .h4, .h5, .h6, .head, .header, .hgroup, .hr, .iframe, .img, .input, .keygen, .link, .listing,
      .main, .menu, .meta, .nav, .noembed, .noframes, .noscript, .param, .plaintext, .pre, .script, .search, .section,
      .source, .style, .summary, .tbody, .textarea, .tfoot, .thead, .title, .tr, .track, .wbr, .xmp:
      .special
    default: []
    }
  }
}
