/// The element and attribute names that tree construction has rules for. A raw value is also the name's `NameID`.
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

  /// In the order of the cases.
  static let names = """
    a address annotation-xml applet area article aside b base basefont bgsound big blockquote body br button caption
    center code col colgroup color dd desc details dialog dir div dl dt em embed encoding face fieldset figcaption
    figure font footer foreignobject form frame frameset h1 h2 h3 h4 h5 h6 head header hgroup hr html i iframe image
    img input keygen li link listing main malignmark marquee math menu meta mglyph mi mn mo ms mtext nav nobr
    noembed noframes noscript object ol optgroup option p param plaintext pre rb rp rt rtc ruby s script search
    section select size small source span strike strong style sub summary sup svg table tbody td template textarea
    tfoot th thead title tr track tt type u ul var wbr xmp
    """

  init(_ name: NameID) {
    self = name.index < Tag.other.rawValue ? Tag(rawValue: UInt8(name.index))! : .other
  }

  var name: NameID { NameID(index: Int32(rawValue)) }
}
