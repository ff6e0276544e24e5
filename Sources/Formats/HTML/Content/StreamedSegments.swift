/// Assembles a page that React streamed in segments (streaming server-side rendering). In a browser, the page's inline
/// scripts would do this.
///
/// For a segment that is not ready, the server writes a placeholder, `<template id="B:0">`, then a fallback such as
/// "Loading…", and then the comment `<!--/$-->`. The segment follows later in the same response, in a hidden element
/// with the ID `S:0`. A placeholder without a fallback has the ID `P:0` instead of `B:0`.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
enum StreamedSegments {
  /// Returns the document with each segment moved to its placeholder and the placeholder's fallback removed. The result
  /// is incomplete if `work` becomes negative.
  static func inserted(into document: HTMLDocument, work: inout Int) -> HTMLDocument {
    let pairs = pairs(in: document)
    guard !pairs.isEmpty else { return document }
    // `edited` applies the changes to a copy of the document's tree, in which a node ID of -1 means no node.
    return document.edited { tree in
      // A placeholder without a parent was part of a fallback that has already been detached, so it is skipped.
      for (placeholder, segment) in pairs where work >= 0 && tree[placeholder].parent >= 0 {
        for node in fallback(after: placeholder, in: tree, work: &work) { tree.detach(node) }
        tree.detach(segment)
        tree.replace(segment, with: Tag.span.name)
        tree.insert(segment, at: .init(parent: tree[placeholder].parent, before: placeholder))
      }
    }
  }

  /// Pairs each placeholder with its segment. A segment always follows its placeholder, so no move can make a node its
  /// own ancestor.
  private static func pairs(in document: HTMLDocument) -> [(placeholder: Node, segment: Node)] {
    guard (0..<Node(document.nodeCount)).contains(where: { document.name(of: $0) == Tag.template.name }) else {
      return []
    }
    var pairs = [(placeholder: Node, segment: Node)]()
    var placeholders = [ArraySlice<UInt8>: Node]()
    document.walk(0) { node, visit in
      guard visit == .start else { return false }
      guard document.name(of: node) != Tag.template.name else {
        if let id = document.attribute(.id, of: node).flatMap(segmentID) { placeholders[id] = node }
        return false
      }
      if !placeholders.isEmpty, let id = document.attribute(.id, of: node),
        let placeholder = placeholders.removeValue(forKey: id)
      {
        pairs.append((placeholder, node))
      }
      return true
    }
    return pairs
  }

  /// Maps a placeholder's ID (`B:0` or `P:0`) to its segment's ID (`S:0`). An application's ID prefix is kept, so
  /// `appB:0` becomes `appS:0`. Returns nil for an ID of any other form.
  private static func segmentID(for placeholder: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard let letter = letterIndex(in: placeholder), "B" ~= placeholder[letter] || "P" ~= placeholder[letter] else {
      return nil
    }
    return placeholder[..<letter] + [UInt8(ascii: "S")] + placeholder[(letter + 1)...]
  }

  /// Returns the index of the letter before the last colon, such as the `B` in `B:0`.
  private static func letterIndex(in id: ArraySlice<UInt8>) -> Int? {
    id.lastIndex(of: UInt8(ascii: ":")).flatMap { $0 > id.startIndex ? $0 - 1 : nil }
  }

  /// Returns the nodes of a placeholder's fallback, which are the siblings between the placeholder and the matching
  /// `<!--/$-->`. Returns no nodes if that comment is missing or the placeholder's ID is not of the form `B:0`.
  ///
  /// A fallback may contain nested sections (React Suspense boundaries). Each starts with a comment that begins with
  /// `$` and ends with its own `<!--/$-->`.
  private static func fallback(after placeholder: Node, in tree: NodeArena, work: inout Int) -> [Node] {
    guard let id = tree.attribute(.id, of: placeholder), let letter = letterIndex(in: id), "B" ~= id[letter] else {
      return []
    }
    var nodes = [Node]()
    var depth = 1
    var next = tree[placeholder].next
    while next >= 0 {
      work -= 1
      if tree[next].kind == .comment, case let comment = tree.bytes[tree[next].data] {
        depth += comment.first == UInt8(ascii: "$") ? 1 : comment.equals("/$") ? -1 : 0
      }
      if depth == 0 { return nodes }
      nodes.append(next)
      next = tree[next].next
    }
    return []
  }
}
