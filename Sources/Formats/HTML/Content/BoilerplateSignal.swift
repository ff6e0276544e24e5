/// Evidence in an element's markup that the element is boilerplate (navigation, ads, dialogs and so on) rather than
/// content. None of the heuristics is specific to one website. `ContentExtractor` uses the signals to decide which
/// elements to leave out of a page's main content.
enum BoilerplateSignal: Hashable {
  /// The element's tag, ARIA role, or `aria-modal` or `popover` attribute declares it to be boilerplate.
  case declared
  /// The element is not displayed. It may still be content, such as text that a click reveals.
  case hidden
  /// The class or ID suggests a dialog, and the element is also hidden, is focusable or contains a button. For a hidden
  /// element, words such as `cookie` count too (see `overlays`). The value is the word that matched.
  case overlay(Word)
  /// The element is a button, a label, or a form with a text field.
  case control
  /// The class or ID suggests a page region that may have a lot of text, such as reader comments. The value is the word
  /// that matched.
  case region(Word)
  /// The class or ID suggests a button, a byline or another small component.
  case widget

  /// One word from a `class`, `id` or `role` attribute, encoded with five bits per letter so that a lookup needs no
  /// allocation. Twelve letters fit in full; the leading bits of a longer word are lost.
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
  /// Words that mark footnotes and admonitions (note or warning boxes). Such elements are content, although manuals
  /// often write them as `aside` or `footer`.
  private static let notes = words(
    "admonition callout caution danger endnotes footnote footnotes note notes sidenote tip topic warning")
  /// Words that mark collapsible panels. A panel's button and hidden part are both content, such as the question and
  /// the answer in an FAQ.
  private static let panels = words("accordion answer collapsible faq pane tabpanel")
  private static let boilerplateWords = regions.union(widgets)

  /// Whether a class or an ID is the only evidence.
  var isNameBased: Bool { if case .region = self { true } else { self == .widget } }
  /// Whether this signal is reliable only for small elements. An element with a lot of prose (blocks of running text,
  /// as opposed to links and short labels) is treated as content even if it has such a signal.
  var isForSmallElements: Bool { self == .hidden || self == .widget || self == .control }

  /// Returns whether this is a `region` signal that came from the element's class, and the element's ID has the same
  /// word. The ID must consist only of letters. A class may be there only for styling, so a matching ID is stronger
  /// evidence.
  func isConfirmed(byIDOf element: Node, in document: HTMLDocument) -> Bool {
    guard case .region(let word) = self, document.attribute(.class, of: element) != nil,
      let id = document.attribute(.id, of: element)
    else { return false }
    return id.allSatisfy(\.isLetter) && Self.first(of: [word], in: id) != nil
  }

  /// Classifies an element. Returns nil if nothing in its markup suggests boilerplate.
  ///
  /// An element's `stats` count the text bytes, buttons and code blocks in its subtree. Its `role` is its function in
  /// the text, such as heading or list, whereas `markup.role` is the ARIA `role` attribute.
  init?(_ element: PageOutline.Element, parent: PageOutline.Element, in document: borrowing HTMLDocument) {
    let markup = Attributes(of: element.node, in: document)
    let name = markup.classes ?? (Self.isClassifiable(element, by: markup.id, in: document) ? markup.id : [])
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

  /// Returns whether the words in `id` may be used to classify the element. That is allowed only for a `div` or a list.
  ///
  /// If the element starts with a heading, the ID must also consist only of letters, because an ID with separators is
  /// often generated from the heading's text. For example, `cookie-objects` is a section about cookies and not a cookie
  /// banner.
  private static func isClassifiable(
    _ element: PageOutline.Element, by id: ArraySlice<UInt8>, in document: HTMLDocument
  )
    -> Bool
  {
    guard !id.isEmpty, element.tag == .div || element.role == .list else { return false }
    return id.allSatisfy(\.isLetter)
      || document.firstElement(in: element.node).map { Tag(document.name(of: $0)).isHeading } != true
  }

  /// Returns whether the element is boilerplate by virtue of its tag: a `nav`, a `dialog`, an `aside` without code
  /// blocks, a `footer`, or an `a` that is a permalink marker.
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

  /// Returns whether the element is a `p` whose `class` ends in `title`. Such a paragraph heads a box of content, such
  /// as the `<p class="sidebar-title">` in pages generated by Sphinx.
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

  /// Returns the first word of `name` that is in `words`, or nil if there is none. `main-nav`, `main_nav` and `mainNav`
  /// all split into `main` and `nav`. Everything from a `[` or `(` to the next whitespace is skipped, because it is
  /// CSS, as in the Tailwind class `top-[var(--nav-height)]`.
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

/// The attributes that determine an element's `BoilerplateSignal`, read in one pass.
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
