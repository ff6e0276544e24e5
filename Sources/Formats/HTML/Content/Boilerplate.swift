/// A sign in an element's markup that it is not content. No rule is for a particular site.
enum Boilerplate: Hashable {
  /// By its tag or its ARIA role.
  case declared
  /// Not displayed, although it may be content that a click reveals.
  case hidden
  /// Named like a dialog, and hidden, focusable or with a button as well. The value identifies the name.
  case overlay(Word)
  /// A button, a label, or a form with a text field.
  case control
  /// Named like a part of a page that may have much text, such as comments. The value identifies the name.
  case region(Word)
  /// Named like a button, a byline or another small part.
  case widget

  /// Five bits for each letter, so that a lookup needs no allocation. A longer word is known by its last twelve.
  typealias Word = UInt64

  private static let dialogs = words("dialog lightbox modal popup")
  private static let overlays = words("consent cookie flyout popover").union(dialogs)
  private static let regions = words(
    """
    author bio breadcrumb breadcrumbs comments disclaimer footer menu nav navbar navfooter navheader navigation
    newsletter pagination popular recent recommended related respond review reviews sidebar similar submenu trending
    """
  ).union(overlays)
  private static let widgets = words(
    """
    actions ad ads advertisement btn button buttons byline copyright cta date dropdown feedback filters login meta pager
    promo share sharing signup skip social sponsored sr subscribe tags timestamp toolbar visually
    """)
  private static let roles = words(
    "alertdialog banner complementary contentinfo dialog listbox menu menubar navigation search toolbar tooltip")
  /// Manuals put these into `aside` or `footer`.
  private static let notes = words(
    "admonition callout caution danger endnotes footnote footnotes note notes sidenote tip topic warning")
  /// A panel's buttons are questions or captions, and its hidden parts are content.
  private static let panels = words("accordion answer collapsible faq pane tabpanel")
  private static let names = regions.union(widgets)

  /// Whether a class or an id is the only evidence.
  var isName: Bool { if case .region = self { true } else { self == .widget } }
  /// Whether an element with much prose is content in spite of this sign.
  var isSmall: Bool { self == .hidden || self == .widget || self == .control }

  /// Whether the id names the same region as the class does. A style has no reason to be in an id.
  func isConfirmed(byIDOf element: Node, in document: HTMLDocument) -> Bool {
    guard case .region(let word) = self, document.attribute(.class, of: element) != nil,
      let id = document.attribute(.id, of: element)
    else { return false }
    return id.allSatisfy(\.isLetter) && Self.first(of: [word], in: id) != nil
  }

  init?(_ element: PageOutline.Element, parent: PageOutline.Element, in document: borrowing HTMLDocument) {
    let markup = Attributes(of: element.node, in: document)
    let name = markup.classes ?? (Self.isNamed(element, by: markup.id, in: document) ? markup.id : [])
    func has(_ words: Set<Word>) -> Bool {
      Self.first(of: words, in: name) ?? Self.first(of: words, in: markup.role) != nil
    }
    if element.tag == .aside || element.tag == .footer, has(Self.notes) { return nil }
    let boxTitle =
      element.tag == .aside && parent.tag == .section
      ? document.firstElement(in: element.node) : parent.tag == .aside ? element.node : nil
    if let boxTitle, Self.isBoxTitle(boxTitle, in: document) { return nil }
    if markup.isHidden || element.tag == .button, has(Self.panels) || parent.role == .heading && !markup.isHidden {
      return nil
    }
    let isNamed = element.tag != .dt && element.tag != .dd && Self.first(of: Self.names, in: name) != nil
    if markup.isDialog || Self.isDeclared(element, parent: parent, in: document)
      || Self.first(of: Self.roles, in: markup.role) != nil
    {
      self = .declared
    } else if isNamed, markup.isHidden || markup.isFocusable || element.amounts.buttons > 0,
      let word = Self.first(of: markup.isHidden ? Self.overlays : Self.dialogs, in: name)
    {
      self = .overlay(word)
    } else if element.tag == .noscript || markup.isHidden {
      self = .hidden
    } else if isNamed {
      self = Self.first(of: Self.regions, in: name).map(Self.region) ?? .widget
    } else if element.isControl && !markup.role.equals("tab") || element.tag == .form && element.hasTextField {
      self = .control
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

  /// The first paragraph of a box that an author has put into a section, such as Sphinx's `sidebar`.
  private static func isBoxTitle(_ element: Node, in document: HTMLDocument) -> Bool {
    document.name(of: element) == Tag.p.name
      && document.attribute(.class, of: element)?.suffix(5).equals("title") == true
  }

  /// Such as the `¶` after a heading.
  private static func isPermalink(_ link: Node, in document: HTMLDocument) -> Bool {
    guard document.attribute(.href, of: link)?.contains(UInt8(ascii: "#")) == true,
      let child = document.firstChild(of: link),
      document.kind(of: child) == .text
    else { return false }
    return ["#", "¶", "§", "🔗", "\u{200B}"].contains { document.data(of: child).elementsEqual($0.utf8) }
  }

  private static func words(_ text: String) -> Set<Word> {
    Set(text.utf8.split(whereSeparator: \.isSpace).map { $0.reduce(0, appending) })
  }

  private static func appending(_ word: Word, _ letter: UInt8) -> Word { word &<< 5 | Word(letter & 0x1F) }

  /// Splits `main-nav`, `main_nav` and `mainNav` alike. Brackets hold CSS, as in Tailwind's `top-[var(--nav-height)]`.
  private static func first(of words: Set<Word>, in name: ArraySlice<UInt8>) -> Word? {
    var (word, isAfterLowercase, isCSS) = (Word.zero, false, false)
    for byte in name {
      let isLowercase = byte &- 0x61 < 26
      if word != 0, !byte.isLetter || isAfterLowercase && !isLowercase {
        if words.contains(word) { return word }
        word = 0
      }
      if !byte.isLetter { isCSS = "[" ~= byte || "(" ~= byte || isCSS && !byte.isSpace }
      if byte.isLetter, !isCSS { word = appending(word, byte) }
      isAfterLowercase = isLowercase
    }
    return word != 0 && words.contains(word) ? word : nil
  }
}

/// The attributes that bear on an element's sign, read in one pass.
private struct Attributes {
  var classes: ArraySlice<UInt8>?
  var id: ArraySlice<UInt8> = []
  var role: ArraySlice<UInt8> = []
  var isHidden = false
  var isDialog = false
  var isFocusable = false

  init(of element: Node, in document: borrowing HTMLDocument) {
    for (name, value) in document.attributes(of: element) {
      switch name {
      case .class: classes = value
      case .id: id = value
      case .role: role = value
      case .hidden: isHidden = true
      case .ariaHidden: isHidden = isHidden || value.equals("true")
      case Tag.style.name: isHidden = isHidden || value.isHidingStyle
      case .ariaModal: isDialog = isDialog || value.equals("true")
      case .popover: isDialog = isDialog || value.isEmpty || value.equals("auto") || value.equals("manual")
      case .tabIndex: isFocusable = true
      default: break
      }
    }
  }
}

extension ArraySlice<UInt8> {
  /// For the value of a `style` attribute.
  var isHidingStyle: Bool {
    split(separator: UInt8(ascii: ";")).contains { $0.lazy.filter { !$0.isSpace }.equals("display:none") }
  }
}
