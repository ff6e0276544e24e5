/// The element and attribute names that HTML tree construction has rules for. `other` stands for every other name.
///
/// The parser interns every name in a `NameTable`, which gives it an integer ID (`NameID`). The table interns these
/// names first, so a case's raw value equals the `NameID.index` of its name.
enum Tag: UInt8 {
  case a, address, annotationXML, applet, area, article, aside, b, base, basefont, bgsound, big, blockquote, body
  case br, button, caption, center, code, col, colgroup, color, dd, desc, details, dialog, dir, div, dl, dt, em
  case embed, encoding, face, fieldset, figcaption, figure, font, footer, foreignobject, form, frame, frameset, h1
  case h2, h3, h4, h5, h6, head, header, hgroup, hr, html, i, iframe, image, img, input, keygen, li, link, listing
  case main, malignmark, marquee, math, menu, meta, mglyph, mi, mn, mo, ms, mtext, nav, nobr, noembed, noframes
  case noscript, object, ol, optgroup, option, p, param, plaintext, pre, rb, rp, rt, rtc, ruby, s, script, search
  case section, select, size, small, source, span, strike, strong, style, sub, summary, sup, svg, table, tbody, td
  case template, textarea, tfoot, th, thead, title, tr, track, tt, type, u, ul, `var`, wbr, xmp
  case other

  /// The names, in the order of the cases.
  static let names = """
    a address annotation-xml applet area article aside b base basefont bgsound big blockquote body br button caption
    center code col colgroup color dd desc details dialog dir div dl dt em embed encoding face fieldset figcaption
    figure font footer foreignobject form frame frameset h1 h2 h3 h4 h5 h6 head header hgroup hr html i iframe image
    img input keygen li link listing main malignmark marquee math menu meta mglyph mi mn mo ms mtext nav nobr
    noembed noframes noscript object ol optgroup option p param plaintext pre rb rp rt rtc ruby s script search
    section select size small source span strike strong style sub summary sup svg table tbody td template textarea
    tfoot th thead title tr track tt type u ul var wbr xmp
    """

  /// Creates the tag for `name`, which is `other` if the name has no case. The comparison is unsigned, so that the
  /// index -1 of a node without a name also gives `other`.
  init(_ name: NameID) {
    self = UInt32(bitPattern: name.index) < Tag.other.rawValue ? Tag(rawValue: UInt8(name.index))! : .other
  }

  var name: NameID { NameID(index: Int32(rawValue)) }
}

/// The groups of tags that share rules.
extension Tag {
  var isHeading: Bool { (Tag.h1.rawValue...Tag.h6.rawValue).contains(rawValue) }
  var isCell: Bool { self == .td || self == .th }
  var isTableSection: Bool { self == .tbody || self == .thead || self == .tfoot }

  /// Whether the element is valid only inside a table.
  var isTablePart: Bool {
    isCell || isTableSection || self == .tr || self == .caption || self == .col || self == .colgroup
  }

  /// Whether the element follows the rules of the "in head" insertion mode wherever it appears.
  var isMetadata: Bool {
    switch self {
    case .base, .basefont, .bgsound, .link, .meta, .noframes, .script, .style, .template, .title: true
    default: false
    }
  }

  /// Whether the element is in the standard's "formatting" category. The parser reopens such an element if its parent
  /// closes first.
  var isFormatting: Bool {
    switch self {
    case .a, .b, .big, .code, .em, .font, .i, .nobr, .s, .small, .strike, .strong, .tt, .u: true
    default: false
    }
  }

  /// Whether the start tag's only special rule in the "in body" insertion mode is to close an open `p`. This excludes
  /// some block-level elements, such as `pre` and `table`.
  var isBlock: Bool {
    switch self {
    case .address, .article, .aside, .blockquote, .center, .details, .dialog, .dir, .div, .dl, .fieldset, .figcaption,
      .figure, .footer, .header, .hgroup, .main, .menu, .nav, .ol, .search, .section, .summary, .ul:
      true
    default: false
    }
  }

  /// Whether the start tag closes an unclosed `svg` or `math`.
  var endsForeignContent: Bool {
    switch self {
    case .b, .big, .blockquote, .body, .br, .center, .code, .dd, .div, .dl, .dt, .em, .embed, .head, .hr, .i, .img, .li,
      .listing, .menu, .meta, .nobr, .ol, .p, .pre, .ruby, .s, .small, .span, .strong, .strike, .sub, .sup, .table, .tt,
      .u, .ul, .var:
      true
    default: isHeading
    }
  }
}
