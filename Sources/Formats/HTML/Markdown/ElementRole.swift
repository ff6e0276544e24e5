/// The role of an HTML node in the structure of a text, such as paragraph, link or table cell. Markdown conversion and
/// main content extraction use it to treat similar tags alike. This is not the ARIA role.
enum ElementRole: UInt8 {
  case text
  /// A node that is left out of the text, such as a comment, a `script` or an `svg`.
  case hidden
  case inline, strong, emphasis, strikethrough, superscript, `subscript`, code, link, image, math, lineBreak
  /// An inline element that is rendered as a box of its own, so it separates the words around it: a form control or a
  /// MathML token.
  case control
  /// A block with no semantics of its own, such as `div`.
  case division
  case paragraph, heading, quote, list, item, preformatted, rule, table, caption, tableSection, row, cell

  /// The element names of each role. An element that is not listed is `inline`.
  private static let names: KeyValuePairs<ElementRole, String> = [
    .hidden: "annotation annotation-xml datalist head iframe noembed noframes script select style svg template title",
    .strong: "b strong", .emphasis: "em i var", .strikethrough: "del s strike", .superscript: "sup", .subscript: "sub",
    .code: "code kbd samp tt", .link: "a", .image: "img", .math: "math", .lineBreak: "br",
    .control: "button input label mi mn mo textarea",
    .division: "address article aside body center details dialog div dl fieldset figure footer form header hgroup main "
      + "nav noscript search section",
    .paragraph: "dd dt figcaption legend p summary", .heading: "h1 h2 h3 h4 h5 h6", .quote: "blockquote",
    .list: "dir menu ol ul", .item: "li", .preformatted: "listing plaintext pre xmp", .rule: "hr", .table: "table",
    .caption: "caption", .tableSection: "tbody tfoot thead", .row: "tr", .cell: "td th",
  ]

  /// The role of each name in `NameTable.standard` (the common names, whose IDs are the same in every document),
  /// indexed by `NameID.index`.
  private static let roles = {
    var roles = [ElementRole](repeating: .inline, count: NameTable.standard.count)
    for (role, names) in names {
      for name in names.split(separator: " ") { roles[Int(NameID(standard: name).index)] = role }
    }
    return roles
  }()

  /// Classifies a node. `document` is `borrowing` for speed: without that, every call would retain each of its arrays.
  init(of node: Node, in document: borrowing HTMLDocument) {
    switch document.kind(of: node) {
    case .text: self = .text
    case .comment: self = .hidden
    case .document: self = .division
    case .element:
      let index = Int(document.name(of: node).index)
      self = index < Self.roles.count ? Self.roles[index] : .inline
      if self == .hidden, document.isFormulaScript(node) { self = .math }
    }
  }

  /// Whether the role is block-level. This relies on the order of the cases: `division` and all later ones are blocks.
  var isBlock: Bool { rawValue >= Self.division.rawValue }
}
