/// The parts of a page that are compared with those of an earlier version. Each takes linear time.
extension HTMLDocument {
  /// The visible text without the page's footers, where sites put the time of each response.
  ///
  /// A footer inside an `article` belongs to that, and may have its price. Only its `time` elements are left out,
  /// because they often say how long ago something was.
  package var watchedText: [UInt8] {
    let time = nameID("time")
    var (articles, footers, work) = (0, 0, Int.max)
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

  /// The source of each `script` element whose type is JSON.
  package var jsonScripts: [ArraySlice<UInt8>] {
    var scripts: [ArraySlice<UInt8>] = []
    walk(0) { node, visit in
      guard visit == .start, name(of: node) == Tag.script.name else { return true }
      if attribute(Tag.type.name, of: node)?.withUnsafeBufferPointer(ScriptShell.isData) == true {
        scripts += children(of: node).map(data)
      }
      return false
    }
    return scripts
  }

  /// The texts that name the page: its `title`, its first `h1`, and the first one inside `main`, since the other may be
  /// the site's logo. A sidebar is in none of them.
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
