/// A signal in an element's markup that the element is boilerplate (navigation, ads, dialogs and so on) rather than
/// content. No rule is site-specific.
enum BoilerplateSignal: Hashable {
  /// The element's tag or ARIA role declares it to be boilerplate.
  case declared
  /// The element is not displayed, although it may be content that a click reveals.
  case hidden
  /// The class or ID suggests a dialog, and the element is also hidden, focusable or contains a button. The value is
  /// the matched word.
  case overlay(Word)
  /// A button, a label, or a form with a text field.
  case control
  /// The class or ID suggests a page region that may have a lot of text, such as comments. The value is the matched
  /// word.
  case region(Word)
  /// The class or ID suggests a button, a byline or another small component.
  case widget

  /// A word of a class, ID or role, encoded with five bits per letter so that a lookup needs no allocation. A word too
  /// long for 64 bits is identified by its last twelve letters.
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
  /// Words that mark footnotes and admonitions. These are content, although manuals put them in `aside` or `footer`.
  private static let notes = words(
    "admonition callout caution danger endnotes footnote footnotes note notes sidenote tip topic warning")
  /// Words that mark collapsible panels. Their buttons (questions or captions) and their hidden parts are content.
  private static let panels = words("accordion answer collapsible faq pane tabpanel")
  private static let boilerplateWords = regions.union(widgets)

  /// Whether a class or an ID is the only evidence.
  var isNameBased: Bool { if case .region = self { true } else { self == .widget } }
  /// Whether this signal applies only to small elements, so that an element with a lot of prose is content in spite of
  /// it.
  var isForSmallElements: Bool { self == .hidden || self == .widget || self == .control }

  /// Returns whether this is a `region` signal from the element's class, and the element's ID has the same word. A
  /// class may be there only for styling, so a matching ID is stronger evidence.
  func isConfirmed(byIDOf element: Node, in document: HTMLDocument) -> Bool {
    guard case .region(let word) = self, document.attribute(.class, of: element) != nil,
      let id = document.attribute(.id, of: element)
    else { return false }
    return id.allSatisfy(\.isLetter) && Self.first(of: [word], in: id) != nil
  }

  /// Classifies an element. Returns nil if nothing in its markup suggests boilerplate.
  init?(_ element: PageOutline.Element, parent: PageOutline.Element, in document: borrowing HTMLDocument) {
    let markup = Attributes(of: element.node, in: document)
    let name = markup.classes ?? (Self.isDescribed(element, by: markup.id, in: document) ? markup.id : [])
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
    let hasBoilerplateName =
      element.tag != .dt && element.tag != .dd && Self.first(of: Self.boilerplateWords, in: name) != nil
    if markup.isDialog || Self.isDeclared(element, parent: parent, in: document)
      || Self.first(of: Self.roles, in: markup.role) != nil
    {
      self = .declared
    } else if hasBoilerplateName, markup.isHidden || markup.isFocusable || element.stats.buttons > 0,
      let word = Self.first(of: markup.isHidden ? Self.overlays : Self.dialogs, in: name)
    {
      self = .overlay(word)
    } else if element.tag == .noscript || markup.isHidden {
      self = .hidden
    } else if hasBoilerplateName {
      self = Self.first(of: Self.regions, in: name).map(Self.region) ?? .widget
    } else if element.isControl && !markup.role.equals("tab") || element.tag == .form && element.hasTextField {
      self = .control
    } else {
      return nil
    }
  }

  /// Returns whether `id` may be used as evidence of what a `div` or a list is.
  ///
  /// A multi-word ID on an element that starts with a heading may not, because such IDs are generated from the
  /// heading's text. For example, `cookie-objects` is a section about cookies and not a cookie banner.
  private static func isDescribed(_ element: PageOutline.Element, by id: ArraySlice<UInt8>, in document: HTMLDocument)
    -> Bool
  {
    guard !id.isEmpty, element.tag == .div || element.role == .list else { return false }
    return id.allSatisfy(\.isLetter)
      || document.firstElement(in: element.node).map { Tag(document.name(of: $0)).isHeading } != true
  }

  /// Returns whether the element's tag declares it to be boilerplate.
  private static func isDeclared(_ element: PageOutline.Element, parent: PageOutline.Element, in document: HTMLDocument)
    -> Bool
  {
    switch element.tag {
    case .nav, .dialog: true
    case .aside: element.stats.codeBlocks == 0
    // A `footer` in a block quote is content, because it names the source of the quotation.
    case .footer: parent.role != .quote
    case .a: element.stats.text <= 4 && isPermalink(element.node, in: document)
    default: false
    }
  }

  /// Returns whether the element is the title paragraph of a box within a section, such as Sphinx's `sidebar`.
  private static func isBoxTitle(_ element: Node, in document: HTMLDocument) -> Bool {
    document.name(of: element) == Tag.p.name
      && document.attribute(.class, of: element)?.suffix(5).equals("title") == true
  }

  /// Returns whether the link is a permalink marker, such as the `¶` after a heading.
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

  /// Appends an ASCII letter to a word. The low five bits identify the letter regardless of its case.
  private static func appending(_ word: Word, _ letter: UInt8) -> Word { word &<< 5 | Word(letter & 0x1F) }

  /// Returns the first word of `name` that is in `words`. Splits `main-nav`, `main_nav` and `mainNav` alike, and skips
  /// CSS in brackets, as in Tailwind's `top-[var(--nav-height)]`.
  private static func first(of words: Set<Word>, in name: ArraySlice<UInt8>) -> Word? {
    var word = Word.zero
    var isAfterLowercase = false
    var isCSS = false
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

/// The attributes that determine an element's `BoilerplateSignal` signal, read in one pass.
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
  /// Whether this value of a `style` attribute contains `display: none`.
  var isHidingStyle: Bool {
    split(separator: UInt8(ascii: ";")).contains { $0.lazy.filter { !$0.isSpace }.equals("display:none") }
  }
}
