/// Detects an application shell: a page whose content is rendered only by its scripts, as in a single-page application.
/// The crawler does not run scripts, so it warns that such a page's text and links may be missing.
///
/// The heuristic requires a script, little text and few links. In addition, one of these must hold:
/// - The page has an empty mount point. That is the element that the application renders into, such as `<div
///   id="root">`.
/// - The page has no links, no media and no text.
///
/// In both cases, a short message such as "Loading…" counts as no text.
package struct ScriptShell {
  /// The maximum amount of text in a shell, in bytes without whitespace. It allows for a header and a footer around the
  /// application.
  private static let textLimit = 200
  /// The maximum number of links in a shell.
  private static let linkLimit = 20

  private var tokenizer: Tokenizer
  /// The page's text so far, without whitespace.
  private var text: [UInt8] = []
  private var hasScript = false
  /// Whether the page has an `img`, `video`, `audio` or `input` element, which is content even without text.
  private var hasMedia = false
  /// The number of open elements in the mount point, including the mount point itself. It is 0 outside a mount point,
  /// and is reset to 0 when a media element shows that the mount point is not empty.
  private var mountDepth = 0
  /// The length of `text` at the mount point's start tag.
  private var textBeforeMount = 0
  private var hasEmptyMount = false

  /// Returns whether the page looks like an application shell.
  ///
  /// - Parameters:
  ///   - utf8: the page's HTML source.
  ///   - pageLinks: the result of scanning `utf8` for links.
  package static func matches(_ utf8: [UInt8], links pageLinks: PageLinks) -> Bool {
    guard pageLinks.hasScript, pageLinks.links.count <= linkLimit else { return false }
    return utf8.withUnsafeBufferPointer { source in
      var shell = ScriptShell(tokenizer: Tokenizer(source))
      guard shell.scan(), shell.hasScript else { return false }
      return shell.hasEmptyMount || pageLinks.links.isEmpty && !shell.hasMedia && isPlaceholder(shell.text[...])
    }
  }

  private init(tokenizer: Tokenizer) { self.tokenizer = tokenizer }

  /// Tokenizes the page. Returns false as soon as its text exceeds `textLimit`.
  private mutating func scan() -> Bool {
    while text.count <= Self.textLimit {
      switch tokenizer.next() {
      case .text(let range): text += tokenizer.source.part(range).lazy.filter { !$0.isSpace }.prefix(Self.textLimit + 1)
      case .startTag(let name, let isSelfClosing): startTag(tokenizer.source.part(name), isSelfClosing: isSelfClosing)
      case .endTag where mountDepth > 0:
        mountDepth -= 1
        if mountDepth == 0, Self.isPlaceholder(text[textBeforeMount...]) { hasEmptyMount = true }
      case .end: return true
      default: break
      }
    }
    return false
  }

  private mutating func startTag(_ name: Bytes, isSelfClosing: Bool) {
    if name.equals("script") { hasScript = hasScript || tokenizer.attribute("type").map(Self.isJSONType) != true }
    // The content of `noscript` is read as raw text, which `scan` does not add to `text`.
    if !isSelfClosing { tokenizer.state = name.equals("noscript") ? .rawText : .inside(name) }
    if name.equals("img") || name.equals("video") || name.equals("audio") || name.equals("input") {
      hasMedia = true
      mountDepth = 0
    } else if mountDepth > 0 {
      if !isSelfClosing, !name.equals("br"), !name.equals("hr") { mountDepth += 1 }
    } else if name.equals("app-root") || tokenizer.attribute("id").map(Self.isMountID) == true {
      mountDepth = 1
      textBeforeMount = text.count
    }
  }

  /// Returns whether a script's `type` denotes JSON data, such as `application/ld+json`.
  static func isJSONType(_ type: Bytes) -> Bool { type.count >= 4 && type.has(word: "json", at: type.count - 4) }

  /// Returns whether `id` is the mount point's ID in the project templates of React, Vue, Next.js, Nuxt or Gatsby.
  private static func isMountID(_ id: Bytes) -> Bool {
    id.equals("root") || id.equals("app") || id.equals("__next") || id.equals("__nuxt") || id.equals("___gatsby")
  }

  /// Returns whether the text is empty or a short message that starts with "loading".
  private static func isPlaceholder(_ text: ArraySlice<UInt8>) -> Bool {
    text.isEmpty || text.count <= 24 && text.withUnsafeBufferPointer { $0.has(word: "loading", at: 0) }
  }
}
