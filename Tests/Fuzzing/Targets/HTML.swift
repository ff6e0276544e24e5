import HTML
import JSON

/// Fuzzes the HTML parser and CSS selectors. Any input must yield a well-formed tree of bounded size, even if it nests
/// deeper than the parser's limit on open elements. If the first line is a selector, each element must match either
/// that selector or its negation, and a search must return all values or none when its work budget is small.
func fuzzHTML(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  checkTree(HTMLDocument(bytes), of: bytes)
  if count % 64 == 0 {
    let deep = Array(repeatElement(bytes.prefix(16), count: 600).joined()) + bytes
    checkTree(HTMLDocument(deep), of: deep)
  }
  checkMarkdown(of: bytes, isXML: count % 2 == 0)
  let found = PageLinks(bytes)
  require(found.hasScript || !ScriptShell.matches(bytes, links: found), "a page without scripts is built by them")
  let size = found.links.reduce(0) { $0 + $1.href.unicodeScalars.count + 1 }
  require(size <= count, "\(count) bytes have links of \(size)")
  checkReferences(of: bytes, links: found)
  let line = String(decoding: bytes.prefix { $0 != 0x0a }, as: UTF8.self)
  checkSelector(line, on: bytes)
  checkField(line, on: bytes)
  checkXML(line, on: bytes)
  return 0
}

/// The link checker must find the same links as the crawler, unless the page has a `<template>`. The asset URLs and IDs
/// that it lists must not be longer in total than the page.
private func checkReferences(of page: [UInt8], links: PageLinks) {
  let found = PageReferences(page)
  let hasTemplate = String(decoding: page, as: UTF8.self).lowercased().utf8.contains("<template".utf8)
  require(hasTemplate || found.links.links == links.links, "a link check finds other links than a crawl")
  let size = (found.assets + found.ids).reduce(0) { $0 + $1.unicodeScalars.count + 1 }
  require(size <= page.count, "\(page.count) bytes have assets and ids of \(size)")
}

/// The XML parser's tree must also be well-formed, and a selector that matches the page as HTML must still match when
/// the page is treated as XML.
private func checkXML(_ text: String, on page: [UInt8]) {
  guard let document = try? HTMLDocument(xml: page) else { return }
  checkTree(document, of: page)
  var trees = PageTrees(xml: document, source: page)
  var work = 1_000_000
  guard let selector = try? Selector(text), selector.values(in: HTMLDocument(page), limit: 1, work: &work)?.count == 1
  else { return }
  require(trees.values(of: selector, limit: 1, work: &work) { url, _ in url } != [], "a selector has lost its match")
}

/// Extracting the main content must never drop all of the text, and the size of the Markdown must be bounded by the
/// work spent.
private func checkMarkdown(of page: [UInt8], isXML: Bool) {
  let document = HTMLDocument(page, isXHTML: isXML)
  let steps = 10_000_000
  var work = steps
  guard let content = MainContent(of: document, work: &work)?.markdown(work: &work, resolve: { url, _ in url }) else {
    return
  }
  require(content.utf8.count <= 16 * (steps - work), "\(steps - work) steps wrote \(content.utf8.count) bytes")
  let whole = (try? Selector("body::markdown"))?.values(in: document, limit: 1, work: &work)?.first ?? ""
  let hasText = !whole.utf8.contains(UInt8(ascii: "!")) && whole.contains { $0.isASCII && $0.isLetter }
  require(!content.isEmpty || !hasText, "a page with text has no content")
}

/// Evaluates a selector relative to every element. A search that is reused across elements must return the same first
/// value as a new search.
private func checkField(_ text: String, on page: [UInt8]) {
  var work = 1_000_000
  guard let field = try? ItemSelector(text), let items = try? Selector("*").items(in: HTMLDocument(page), work: &work)
  else { return }
  var shared = ItemSearch(field, in: items, limit: 1)
  for item in items.elements {
    var fresh = ItemSearch(field, in: items, limit: .max)
    guard let first = shared.values(of: item, work: &work), let all = fresh.values(of: item, work: &work) else {
      return
    }
    require(first == Array(all.prefix(1)), "an item's value depends on the items before it")
  }
}

private func checkSelector(_ text: String, on page: [UInt8]) {
  guard (try? Selector(text)) != nil else { return }
  let document = HTMLDocument(page)
  func values(_ text: String, limit: Int = .max, work: Int = 1_000_000) -> [String]? {
    var work = work
    return (try? Selector(text))?.values(in: document, limit: limit, work: &work)
  }
  var work = 1_000_000
  _ = try? Selector(text).links(in: document, work: &work)
  guard let all = values(text) else { return }
  if (try? Selector(text))?.yieldsJSON == true {
    require(all.allSatisfy { (try? JSONValue.parse($0)) != nil }, "a value of ::json() is not JSON")
  }
  require(values(text, limit: 1) == Array(all.prefix(1)), "the first value depends on the limit")
  checkStart(text, on: page)
  require(values(text, work: page.count) ?? all == all, "too little work gives other values")
  guard let matching = values(":is(\(text))"), let others = values(":not(\(text))"), let every = values("*") else {
    return
  }
  require((matching + others).sorted() == every.sorted(), "a selector and its negation do not add up")
}

/// Parsing only until the first match must yield the same value as parsing the whole page. Leading spaces shift the
/// page so that the parser's first check for an early stop falls inside it.
private func checkStart(_ text: String, on page: [UInt8]) {
  guard let selector = try? Selector(text), !selector.looksAhead else { return }
  func first(in document: HTMLDocument) -> String? {
    var work = Int.max
    return selector.values(in: document, limit: 1, work: &work)?.first
  }
  let padded = repeatElement(0x20, count: max(0, 512 - page.count / 2)) + page
  let start = HTMLDocument(padded) { first(in: $0) != nil }
  require(first(in: start) == first(in: HTMLDocument(padded)), "the start of the page gives another value")
}

private func checkTree(_ document: HTMLDocument, of bytes: [UInt8]) {
  require(document.nodeCount <= bytes.count + 300, "\(bytes.count) bytes give \(document.nodeCount) nodes")
  var pending = [HTMLDocument.Node(0)]
  var visited = 0
  var textBytes = 0
  var roots = 0
  while let parent = pending.popLast() {
    textBytes += document.data(of: parent).count
    let names = document.attributes(of: parent).map(\.name)
    require(Set(names).count == names.count, "an attribute is there twice")
    var previous: HTMLDocument.Node?
    while let node = previous == nil ? document.firstChild(of: parent) : document.nextSibling(of: previous!) {
      visited += 1
      require(visited < document.nodeCount, "the tree has a cycle")
      require(document.parent(of: node) == parent, "a child has another parent")
      require(document.previousSibling(of: node) == previous, "siblings disagree")
      if document.kind(of: node) == .text {
        require(!document.data(of: node).isEmpty, "a text is empty")
        require(previous.map(document.kind(of:)) != .text, "adjacent text is not merged")
      }
      if parent == 0, document.kind(of: node) != .comment { roots += 1 }
      pending.append(node)
      previous = node
    }
    require(document.lastChild(of: parent) == previous, "the last child is not the last")
  }
  require(roots == 1, "the document has \(roots) roots")
  require(textBytes <= 3 * bytes.count, "\(bytes.count) bytes give \(textBytes) of text")
}
