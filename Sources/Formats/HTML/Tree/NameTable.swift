/// The ID of an interned, lowercased element or attribute name. An ID is valid only in the document that it came from,
/// except for the IDs of `NameTable.standard`, which all documents share.
package struct NameID: Hashable, Sendable {
  let index: Int32
}

/// The names that have the same ID in every document.
extension NameID {
  static let alt = NameID(standard: "alt")
  static let altText = NameID(standard: "alttext")
  static let annotation = NameID(standard: "annotation")
  static let ariaControls = NameID(standard: "aria-controls")
  static let ariaExpanded = NameID(standard: "aria-expanded")
  static let ariaHasPopup = NameID(standard: "aria-haspopup")
  static let ariaHidden = NameID(standard: "aria-hidden")
  static let ariaLabel = NameID(standard: "aria-label")
  static let ariaLabelledBy = NameID(standard: "aria-labelledby")
  static let ariaLive = NameID(standard: "aria-live")
  static let ariaModal = NameID(standard: "aria-modal")
  static let ariaSelected = NameID(standard: "aria-selected")
  static let checked = NameID(standard: "checked")
  static let `class` = NameID(standard: "class")
  static let colspan = NameID(standard: "colspan")
  static let dataLang = NameID(standard: "data-lang")
  static let dataLanguage = NameID(standard: "data-language")
  static let dataLazySource = NameID(standard: "data-lazy-src")
  static let dataOriginal = NameID(standard: "data-original")
  static let dataSource = NameID(standard: "data-src")
  static let dataSourceSet = NameID(standard: "data-srcset")
  static let `for` = NameID(standard: "for")
  static let hidden = NameID(standard: "hidden")
  static let href = NameID(standard: "href")
  static let id = NameID(standard: "id")
  static let itemProperty = NameID(standard: "itemprop")
  static let label = NameID(standard: "label")
  static let popover = NameID(standard: "popover")
  static let reversed = NameID(standard: "reversed")
  static let role = NameID(standard: "role")
  static let rowspan = NameID(standard: "rowspan")
  static let source = NameID(standard: "src")
  static let sourceSet = NameID(standard: "srcset")
  static let start = NameID(standard: "start")
  static let tabIndex = NameID(standard: "tabindex")
  static let value = NameID(standard: "value")

  init(standard name: Substring) {
    guard let id = NameTable.standard.id(of: Array(name.utf8)) else { preconditionFailure("\(name) has no ID") }
    self = id
  }
}

/// A table of interned element and attribute names. Each parsed document has one, so that names are compared as
/// integers. Every table starts as a copy of `standard`, which holds the names that the parser has rules for (`Tag`)
/// and other common ones.
struct NameTable: Sendable {
  private var names: [[UInt8]] = []
  private var ids: [[UInt8]: NameID] = [:]
  /// A direct-mapped cache of name indices in front of `ids`. Its hash is cheap, and a collision costs only a
  /// dictionary lookup.
  private var cache = [Int32](repeating: 0, count: 1024)

  /// The names that `standard` contains in addition to those of `Tag`. A document shares the storage of `standard`
  /// until it interns a new name, which makes it copy the table. Listing the common names here often avoids that copy.
  private static let commonNames = """
    alt alttext annotation aria-controls aria-expanded aria-haspopup aria-hidden aria-label aria-labelledby aria-live
    aria-modal aria-selected charset checked class colspan content data-lang data-language data-lazy-src data-original
    data-src data-srcset datalist del for hidden href id itemprop kbd label lang legend name popover rel reversed role
    rowspan samp src srcset start tabindex value
    """

  /// The initial table of every document. The names of `Tag` come first.
  static let standard = {
    var table = NameTable()
    for name in "\(Tag.names) \(commonNames)".utf8.split(whereSeparator: { $0 <= 0x20 }) {
      _ = table.intern(Array(name))
      // Interning the name again with `intern(source:)` also puts it in `cache`.
      _ = Array(name).withUnsafeBufferPointer { table.intern(source: $0) }
    }
    return table
  }()

  var count: Int { names.count }

  subscript(id: NameID) -> [UInt8] { names[Int(id.index)] }

  func id(of name: [UInt8]) -> NameID? { ids[name] }

  /// Interns a name from the source text, ignoring ASCII case. The name must not be empty.
  mutating func intern(source name: UnsafeBufferPointer<UInt8>) -> NameID {
    var hash: UInt32 = 0
    for byte in name { hash = hash &* 31 &+ UInt32(byte | 0x20) }
    // Fibonacci hashing: the top 10 bits of the product select one of the 1,024 cache slots.
    let slot = Int((hash &* 0x9E37_79B1) >> 22)
    let isCached = names[Int(cache[slot])].withUnsafeBufferPointer { cached in
      guard cached.count == name.count else { return false }
      for index in 0..<name.count where cached[index] != name[index].lowercased { return false }
      return true
    }
    if !isCached { cache[slot] = intern(name.normalizedName).index }
    return NameID(index: cache[slot])
  }

  private mutating func intern(_ name: [UInt8]) -> NameID {
    if let id = ids[name] { return id }
    let id = NameID(index: Int32(names.count))
    names.append(name)
    ids[name] = id
    return id
  }
}
