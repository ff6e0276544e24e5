/// The links (URLs that a crawler can follow) and assets (such as images and scripts) that an HTML page refers to, and
/// the IDs that a URL fragment can target in it. They are used to check a page for broken references.
///
/// URLs inside a `template` are skipped, because they often contain placeholders.
package struct PageReferences: Sendable {
  package var links: PageLinks
  /// The URLs of the page's images, scripts, style sheets and media, and of other resources that `link` elements name.
  /// They are not resolved against the base URL. Character references are decoded, and surrounding whitespace is
  /// removed.
  package var assets: [String]
  /// The indexes in `links.links` of `a` and `area` elements.
  package let hyperlinks: [Int]
  /// The indexes in `assets` of images, scripts and style sheets.
  package let subresources: [Int]
  /// The indexes in `assets` of audio, video, their posters and their tracks.
  package let media: [Int]
  /// The unresolved URL of the first `<link rel=canonical>`.
  package let canonical: String?
  /// The values of all `id` and `xml:id` attributes and of the `name` attribute of each `a` element, with character
  /// references decoded.
  package let ids: [String]
  /// Whether the page redirects to another one with `<meta http-equiv=refresh>`.
  package let hasMetaRedirect: Bool
}

extension PageReferences {
  /// Scans a page without building a tree.
  ///
  /// - Parameter isXHTML: true for XHTML, where a self-closing tag such as `<script/>` closes its element.
  package init(_ utf8: [UInt8], isXHTML: Bool = false) {
    self = TagScanner.scan(utf8, isXHTML: isXHTML, into: ReferenceCollector()).result
  }
}

/// Builds `PageReferences` from the tags that `TagScanner` passes to it.
private struct ReferenceCollector: TagCollector {
  /// The `rel` values of `link` elements that are not assets. Their URL names a host, a POST endpoint or a vocabulary,
  /// none of which has to respond to GET.
  private static let skippedRelations: [StaticString] = [
    "preconnect", "dns-prefetch", "pingback", "webmention", "hub", "edituri", "profile",
  ]
  /// The `rel` values of `link` elements that `LinkCollector` already collects as links.
  private static let followedRelations: [StaticString] = ["next", "prev"]
  /// The `rel` values of `link` elements that load an image, a script or a style sheet.
  private static let subresourceRelations: [StaticString] = ["stylesheet", "icon", "apple-touch-icon", "modulepreload"]
  private static let mediaElements: [StaticString] = ["audio", "video", "source", "track"]
  private static let scriptTypes: [StaticString] = ["module", "text/javascript", "application/javascript"]

  private var links = LinkCollector()
  private var assets: [String] = []
  private var hyperlinks: [Int] = []
  private var subresources: [Int] = []
  private var media: [Int] = []
  private var canonical: String?
  private var ids: [String] = []
  private var hasMetaRedirect = false
  private var openTemplates = 0

  var result: PageReferences {
    PageReferences(
      links: links.result, assets: assets, hyperlinks: hyperlinks, subresources: subresources, media: media,
      canonical: canonical,
      ids: ids, hasMetaRedirect: hasMetaRedirect)
  }

  var awaitsEndTag: Bool { openTemplates > 0 }

  static func needsTag(_ name: Bytes) -> Bool { true }

  mutating func startTag(_ name: Bytes, _ tokenizer: Tokenizer) {
    if let id = tokenizer.attribute("id") ?? tokenizer.attribute("xml:id") { add(id: id) }
    if name.equals("a"), let id = tokenizer.attribute("name") { add(id: id) }
    if name.equals("template") { openTemplates += 1 }
    guard openTemplates == 0, !tokenizer.attributes.isEmpty || name.equals("script") else { return }
    let firstLink = links.count
    links.startTag(name, tokenizer)
    if name.equals("a") || name.equals("area") { hyperlinks += firstLink..<links.count }
    let firstAsset = assets.count
    addAssets(of: name, tokenizer)
    if assets.count > firstAsset, Self.loadsSubresource(name, tokenizer) {
      subresources += firstAsset..<assets.count
    } else if assets.count > firstAsset, Self.mediaElements.contains(where: { name.equals($0) }) {
      media += firstAsset..<assets.count
    }
    if canonical == nil, name.equals("link"), tokenizer.hasToken("canonical", in: "rel") {
      canonical = tokenizer.attribute("href")?.urlText
    }
    if name.equals("meta"), tokenizer.hasToken("refresh", in: "http-equiv") {
      // A value without letters is only a delay, so the page reloads itself instead of redirecting.
      hasMetaRedirect = hasMetaRedirect || tokenizer.attribute("content")?.contains(where: \.isLetter) == true
    }
  }

  mutating func endTag(_ name: Bytes) { if openTemplates > 0, name.equals("template") { openTemplates -= 1 } }

  private mutating func addAssets(of name: Bytes, _ tokenizer: Tokenizer) {
    if name.equals("img") || name.equals("source") {
      add(tokenizer.attribute("src")?.urlText)
      for url in tokenizer.attribute("srcset")?.sourceSetURLs ?? [] { add(url) }
    } else if name.equals("script") || name.equals("audio") || name.equals("track") || name.equals("embed") {
      add(tokenizer.attribute("src")?.urlText)
    } else if name.equals("video") {
      add(tokenizer.attribute("src")?.urlText)
      add(tokenizer.attribute("poster")?.urlText)
    } else if name.equals("input"), tokenizer.hasToken("image", in: "type") {
      add(tokenizer.attribute("src")?.urlText)
    } else if name.equals("object") {
      add(tokenizer.attribute("data")?.urlText)
    } else if name.equals("use") || name.equals("image") {
      add((tokenizer.attribute("href") ?? tokenizer.attribute("xlink:href"))?.urlText)
    } else if name.equals("a") {
      add(tokenizer.attribute("xlink:href")?.urlText)
    } else if name.equals("link"), Self.isAsset(link: tokenizer) {
      add(tokenizer.attribute("href")?.urlText)
      for url in tokenizer.attribute("imagesrcset")?.sourceSetURLs ?? [] { add(url) }
    }
  }

  /// Whether the element's assets are images, scripts or style sheets.
  private static func loadsSubresource(_ name: Bytes, _ tokenizer: Tokenizer) -> Bool {
    if name.equals("link") { return subresourceRelations.contains { tokenizer.hasToken($0, in: "rel") } }
    if name.equals("source") { return tokenizer.attribute("src") == nil }
    guard name.equals("script") else { return name.equals("img") || name.equals("image") || name.equals("input") }
    // A script of another type is data, such as an HTML template.
    return tokenizer.attribute("type")?.isEmpty != false || scriptTypes.contains { tokenizer.hasToken($0, in: "type") }
  }

  private static func isAsset(link tokenizer: Tokenizer) -> Bool {
    func has(_ relation: StaticString) -> Bool { tokenizer.hasToken(relation, in: "rel") }
    return has("stylesheet") || !skippedRelations.contains(where: has) && !followedRelations.contains(where: has)
  }

  /// Adds an asset, unless its URL is empty or only a fragment, as in `<use href="#icon">`. Such a fragment often names
  /// an SVG sprite that a script inserts later. The sprite is then missing from the markup, although the reference is
  /// not broken.
  private mutating func add(_ url: String?) {
    if let url, let first = url.utf8.first, first != UInt8(ascii: "#") { assets.append(url) }
  }

  private mutating func add(id: Bytes) { if !id.isEmpty { ids.append(TextDecoder.attribute.string(id)) } }
}
