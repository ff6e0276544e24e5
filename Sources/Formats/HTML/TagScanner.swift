/// A consumer of an HTML page's start and end tags, such as `LinkCollector`, which gathers the page's links.
/// `TagScanner` feeds it without building a tree.
protocol TagCollector: SendableMetatype {
  /// Returns whether `startTag` must be called for tags with this name. It may be called for other tags too.
  static func needsTag(_ name: Bytes) -> Bool
  /// Whether the collector needs end tags. While this is false, the scanner may skip them.
  var awaitsEndTag: Bool { get }

  /// Handles a start tag, whose attributes are available from `tokenizer`.
  mutating func startTag(_ name: Bytes, _ tokenizer: Tokenizer)
  mutating func endTag(_ name: Bytes)
}

extension TagCollector {
  var awaitsEndTag: Bool { false }

  func endTag(_ name: Bytes) {}
}

/// Passes a page's tags to a collector without building a tree.
struct TagScanner<Collector: TagCollector> {
  private var tokenizer: Tokenizer
  private var collector: Collector
  /// The number of open `svg` and `math` elements, whose content the HTML Standard calls "foreign". Inside them, a
  /// self-closing tag such as `<script/>` closes its element. In HTML, the slash is ignored.
  private var foreignDepth = 0
  private let isXHTML: Bool

  /// Scans a page and returns the updated collector.
  ///
  /// - Parameter isXHTML: true for XHTML, where a self-closing tag such as `<script/>` closes its element.
  static func scan(_ utf8: [UInt8], isXHTML: Bool, into collector: Collector) -> Collector {
    utf8.withUnsafeBufferPointer { source in
      var scanner = TagScanner(tokenizer: Tokenizer(source), collector: collector, isXHTML: isXHTML)
      scanner.scan()
      return scanner.collector
    }
  }

  private mutating func scan() {
    while true {
      if foreignDepth == 0, !collector.awaitsEndTag { tokenizer.skipTags(unless: Self.isRelevant) }
      switch tokenizer.next() {
      case .startTag(let name, let isSelfClosing): startTag(tokenizer.source.part(name), isSelfClosing: isSelfClosing)
      case .endTag(let name): endTag(tokenizer.source.part(name))
      case .end: return
      default: break
      }
    }
  }

  private mutating func startTag(_ name: Bytes, isSelfClosing: Bool) {
    collector.startTag(name, tokenizer)
    if Self.isForeignRoot(name), !isSelfClosing {
      foreignDepth += 1
      tokenizer.allowsCDATA = true
    }
    if foreignDepth == 0 && !isXHTML || !isSelfClosing {
      tokenizer.state = .inside(name)
    } else {
      collector.endTag(name)
    }
  }

  private mutating func endTag(_ name: Bytes) {
    collector.endTag(name)
    guard foreignDepth > 0, Self.isForeignRoot(name) else { return }
    foreignDepth -= 1
    tokenizer.allowsCDATA = foreignDepth > 0
  }

  @inline(__always)
  private static func isRelevant(_ name: Bytes) -> Bool {
    Collector.needsTag(name) || isForeignRoot(name) || Tokenizer.State.inside(name) != .data
  }

  @inline(__always)
  private static func isForeignRoot(_ name: Bytes) -> Bool { name.equals("svg") || name.equals("math") }
}

extension Tokenizer.State {
  /// Returns the tokenizer state for the content of the named HTML element.
  @inline(__always)
  static func inside(_ name: Bytes) -> Tokenizer.State {
    guard name.count >= 3 else { return .data }
    if name.equals("script") { return .script }
    if name.equals("title") || name.equals("textarea") { return .rcdata }
    if name.equals("style") || name.equals("iframe") || name.equals("xmp") { return .rawText }
    if name.equals("noembed") || name.equals("noframes") { return .rawText }
    return name.equals("plaintext") ? .plainText : .data
  }
}
