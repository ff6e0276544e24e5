/// The parts of a page that are compared with an earlier version to detect changes. Each is computed in linear time.
extension HTMLDocument {
  /// The page's text, hidden or not, without its footers. Sites often show in a footer when the page was generated,
  /// which would make every response look changed.
  ///
  /// A footer inside an `article` belongs to the article and may contain real content such as a price, so it is kept.
  /// Only the `time` elements in that footer are omitted, because they often show a relative time such as "2 hours
  /// ago".
  package var textForChangeDetection: [UInt8] {
    let time = nameID("time")
    var articles = 0
    var footers = 0
    // The work budget, which normally bounds the CPU time per page, is unlimited here, because a single pass over the
    // page takes linear time.
    var work = Int.max
    // Node 0 is the document. The closure runs at each element's start and end, and returns false to omit the element.
    let text = ElementText(self).text(of: 0, work: &work) { node, visit in
      let change = visit == .start ? 1 : -1
      switch name(of: node) {
      case Tag.article.name: articles += change
      case Tag.footer.name where articles == 0: return false
      case Tag.footer.name: footers += change
      case time: return footers == 0
      default: break
      }
      return true
    }
    return Array(text.utf8)
  }

  /// The source of each `script` element whose type is JSON. A page that is rendered by scripts may keep its data there
  /// instead of in its text.
  package var jsonScripts: [ArraySlice<UInt8>] {
    var scripts: [ArraySlice<UInt8>] = []
    walk(0) { node, visit in
      guard visit == .start, name(of: node) == Tag.script.name else { return true }
      if attribute(Tag.type.name, of: node)?.withUnsafeBufferPointer(ScriptShell.isJSONType) == true {
        scripts += children(of: node).map(data)
      }
      return false
    }
    return scripts
  }

  /// The texts of three elements that identify the page: the `title`, the first `h1`, and the first `h1` inside `main`.
  /// An entry is nil if its element is missing. The third is needed because the page's first `h1` may be the site's
  /// logo. Unlike the full text, these texts normally stay the same when only a sidebar changes.
  package var headings: [[UInt8]?] {
    let main = first(.main, in: 0)
    return [first(.title, in: 0), first(.h1, in: 0), main.flatMap { first(.h1, in: $0) }].map { element in
      var work = Int.max
      return element.map { Array(ElementText(self).text(of: $0, work: &work).utf8) }
    }
  }

  private func first(_ tag: Tag, in root: Node) -> Node? {
    var found: Node?
    walk(root) { node, _ in
      if found == nil, kind(of: node) == .element, name(of: node) == tag.name { found = node }
      return found == nil
    }
    return found
  }
}
