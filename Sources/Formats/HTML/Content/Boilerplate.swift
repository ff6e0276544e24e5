/// A sign in an element's markup that it is not content. No rule is for a particular site.
enum Boilerplate: Hashable {
  /// By its tag or its ARIA role.
  case declared
  /// Not displayed, although it may be content that a click reveals.
  case hidden
  /// Named like a part of a page that may have much text, such as comments. The value identifies the name.
  case region(Word)
  /// Named like a button, a byline or another small part.
  case widget

  /// Five bits for each letter, so that a lookup needs no allocation. A longer word is known by its last twelve.
  typealias Word = UInt64

  private static let regions = words(
    """
    author bio breadcrumb breadcrumbs comments consent cookie dialog disclaimer flyout footer lightbox menu modal nav
    navbar navfooter navheader navigation newsletter pagination popover popular popup recent recommended related
    respond review reviews sidebar similar submenu trending
    """)
  private static let widgets = words(
    """
    actions ad ads advertisement btn button buttons byline copyright cta date dropdown feedback
    filter filters login meta pager promo share sharing signup skip social sponsored sr subscribe tags timestamp
    toolbar visually
    """)
  private static let roles = words(
    "alertdialog banner complementary contentinfo dialog listbox menu menubar navigation search toolbar tooltip")
  /// Manuals put these into `aside` or `footer`.
  private static let notes = words(
    "admonition callout caution danger endnotes footnote footnotes note notes sidenote tip topic warning")
  /// A panel's buttons are questions or captions, and its hidden parts are content.
  private static let panels = words("accordion answer collapsible faq pane tabpanel")
  private static let names = regions.union(widgets)

  init?(_ element: PageOutline.Element, parent: PageOutline.Element, in document: HTMLDocument) {
    var (classes, id, role, isHidden): (ArraySlice<UInt8>?, ArraySlice<UInt8>, ArraySlice<UInt8>, Bool) = (
      nil, [], [], false
    )
    for (name, value) in document.attributes(of: element.node) {
      switch name {
      case .class: classes = value
      case .id: id = value
      case .role: role = value
      case .hidden: isHidden = true
      case .ariaHidden: isHidden = isHidden || value.equals("true")
      case Tag.style.name: isHidden = isHidden || Self.hides(style: value)
      default: break
      }
    }
    let name = classes ?? (Self.isNamed(element, by: id, in: document) ? id : [])
    func has(_ words: Set<Word>) -> Bool { Self.first(of: words, in: name) ?? Self.first(of: words, in: role) != nil }
    if element.tag == .aside || element.tag == .footer, has(Self.notes) { return nil }
    if isHidden || element.tag == .button, has(Self.panels) || parent.role == .heading && !isHidden { return nil }
    if Self.isDeclared(element, parent: parent, in: document) || Self.first(of: Self.roles, in: role) != nil {
      self = .declared
    } else if element.tag == .noscript || isHidden {
      self = .hidden
    } else if element.tag != .dt, element.tag != .dd, Self.first(of: Self.names, in: name) != nil {
      self = Self.first(of: Self.regions, in: name).map(Self.region) ?? .widget
    } else if element.tag == .button || document.name(of: element.node) == .label
      || element.tag == .form && element.hasTextField
    {
      self = .widget
    } else {
      return nil
    }
  }

  /// An id of several words before a heading is made from that, which may be about cookies or dates.
  private static func isNamed(_ element: PageOutline.Element, by id: ArraySlice<UInt8>, in document: HTMLDocument)
    -> Bool
  {
    guard !id.isEmpty, element.tag == .div || element.role == .list else { return false }
    return id.allSatisfy(\.isLetter)
      || document.firstElement(in: element.node).map { Tag(document.name(of: $0)).isHeading } != true
  }

  private static func isDeclared(_ element: PageOutline.Element, parent: PageOutline.Element, in document: HTMLDocument)
    -> Bool
  {
    switch element.tag {
    case .nav, .dialog: true
    case .aside: element.amounts.codeBlocks == 0
    // A quotation's footer names its source.
    case .footer: parent.role != .quote
    case .a: element.amounts.text <= 4 && isPermalink(element.node, in: document)
    default: false
    }
  }

  /// Such as the `¶` after a heading.
  private static func isPermalink(_ link: Node, in document: HTMLDocument) -> Bool {
    guard document.attribute(.href, of: link)?.contains(UInt8(ascii: "#")) == true,
      let child = document.firstChild(of: link),
      document.kind(of: child) == .text
    else { return false }
    return ["#", "¶", "§", "🔗", "\u{200B}"].contains { document.data(of: child).elementsEqual($0.utf8) }
  }

  private static func hides(style: ArraySlice<UInt8>) -> Bool {
    style.split(separator: UInt8(ascii: ";")).contains { $0.lazy.filter { !$0.isSpace }.equals("display:none") }
  }

  private static func words(_ text: String) -> Set<Word> {
    Set(text.utf8.split(whereSeparator: \.isSpace).map { $0.reduce(0, appending) })
  }

  private static func appending(_ word: Word, _ letter: UInt8) -> Word { word &<< 5 | Word(letter & 0x1F) }

  /// Splits `main-nav`, `main_nav` and `mainNav` alike.
  private static func first(of words: Set<Word>, in name: ArraySlice<UInt8>) -> Word? {
    var (word, isAfterLowercase) = (Word.zero, false)
    for byte in name {
      let isLowercase = byte &- 0x61 < 26
      if word != 0, !byte.isLetter || isAfterLowercase && !isLowercase {
        if words.contains(word) { return word }
        word = 0
      }
      if byte.isLetter { word = appending(word, byte) }
      isAfterLowercase = isLowercase
    }
    return word != 0 && words.contains(word) ? word : nil
  }
}
