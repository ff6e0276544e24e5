import HTML
import Testing

/// Serializes a node's children as markup, with every end tag and without escaping.
private func markup(_ document: HTMLDocument, _ parent: HTMLDocument.Node) -> String {
  sequence(state: document.firstChild(of: parent)) { next -> String? in
    guard let node = next else { return nil }
    next = document.nextSibling(of: node)
    let name = document.text(of: document.name(of: node))
    let data = text(document.data(of: node))
    guard document.kind(of: node) == .element else { return document.kind(of: node) == .text ? data : "<!\(data)>" }
    let attributes = document.attributes(of: node).map { " \(document.text(of: $0.name))=\(text($0.value))" }
    return "<\(name)\(attributes.joined())>\(markup(document, node))</\(name)>"
  }.joined()
}

private func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

private func bodyNode(_ document: HTMLDocument) -> HTMLDocument.Node {
  document.lastChild(of: document.lastChild(of: 0)!)!
}

private func body(_ source: String, doctype: String = "<!doctype html>") -> String {
  let document = HTMLDocument(Array("\(doctype)<body>\(source)".utf8))
  return markup(document, bodyNode(document))
}

@Suite struct TreeTests {
  @Test(arguments: [
    ("", "<html><head></head><body></body></html>"),
    ("\u{FEFF}<title>a</title>b", "<html><head><title>a</title></head><body>b</body></html>"),
    ("<!--a--></head><meta></html><!--b-->", "<!a><html><head><meta></meta></head><body></body></html><!b>"),
    ("<body a=1><html c=3><body a=2 b=2>", "<html c=3><head></head><body a=1 b=2></body></html>"),
    ("<template><td>a", "<html><head><template><td>a</td></template></head><body></body></html>"),
    ("<frameset><frame>a", "<html><head></head><frameset><frame></frame></frameset></html>"),
  ])
  func insertsImpliedHTMLHeadAndBodyElements(source: String, expected: String) {
    #expect(markup(HTMLDocument(Array(source.utf8)), 0) == expected)
  }

  @Test(arguments: [
    ("<p>a<p>b<div>c</div></p>", "<p>a</p><p>b</p><div>c</div><p></p>"),
    ("<ul><li>a<ul><li>b</ul><li>c</ul>", "<ul><li>a<ul><li>b</li></ul></li><li>c</li></ul>"),
    ("<dl><dt>a<dd>b<dt>c", "<dl><dt>a</dt><dd>b</dd><dt>c</dt></dl>"),
    ("<select><option>a<option>b</select>c", "<select><option>a</option><option>b</option></select>c"),
    ("<table><td>a<tr><th>b</table>", "<table><tbody><tr><td>a</td></tr><tr><th>b</th></tr></tbody></table>"),
    ("<table>a<col><i>b</i></table>", "a<i>b</i><table><colgroup><col></col></colgroup></table>"),
    ("<b>a<i>b</b>c</i>", "<b>a<i>b</i></b><i>c</i>"),
    ("<a x=1>a<p>b</a>c", "<a x=1>a</a><p><a x=1>b</a>c</p>"),
    ("<a>a<a>b", "<a>a</a><a>b</a>"),
    ("<p><b><b><b><b><p>a", "<p><b><b><b><b></b></b></b></b></p><p><b><b><b>a</b></b></b></p>"),
    ("<div/>a<svg><g/><title/><![CDATA[<]]><p>b", "<div>a<svg><g></g><title></title><</svg><p>b</p></div>"),
    ("<svg><foreignObject><p>a</p></svg>b", "<svg><foreignobject><p>a</p></foreignobject></svg>b"),
  ])
  func repairsNesting(source: String, expected: String) {
    #expect(body(source) == expected)
  }

  @Test(arguments: [
    ("<I A=1 a=2 b = 'x>y' c/d=\"\"e=/>", "<i a=1 b=x>y c= d= e=/></i>"),
    ("a < b <3 </>c<i x='", "a < b <3 c"),
    ("<!-->a<!--b--c--!><?d><!--e--", "<!>a<!b--c><!?d><!e>"),
    ("a\r\nb\rc\0<pre>\n\nd", "a\nb\nc<pre>\nd</pre>"),
    ("&lt;&notit;&notin;&nosuch;&AElig&zwnj;&fjlig;", "<¬it;∉&nosuch;Æ\u{200C}fj"),
    ("&#65&#x1F600;&#150;&#0;&#xD800;&#99999999999;&#x;", "A😀–\u{FFFD}\u{FFFD}\u{FFFD}&#x;"),
    ("<a href='?a&copy=1&amp;b&copy'>", "<a href=?a&copy=1&b©></a>"),
    ("<textarea><i>&lt;</textareas></TEXTAREA >a", "<textarea><i><</textareas></textarea>a"),
    ("<style><i>&lt;</style>", "<style><i>&lt;</style>"),
    ("<script><!--<script></script>--></script>a", "<script><!--<script></script>--></script>a"),
  ])
  func tokenizes(source: String, expected: String) {
    #expect(body(source) == expected)
  }

  @Test func aTableClosesAParagraphExceptInQuirksMode() {
    let transitional = #"<!DOCTYPE HTML PUBLIC "-//W3C//DTD HTML 4.01 Transitional//EN""#
    for doctype in ["", transitional + ">"] {
      #expect(body("<p><table>", doctype: doctype) == "<p><table></table></p>")
    }
    #expect(body("<p><table>", doctype: transitional + " 'loose.dtd'>") == "<p></p><table></table>")
  }

  @Test func adjacentTextIsOneNode() throws {
    let document = HTMLDocument(Array("a</x>b<table>c<td>-</td>d".utf8))
    #expect(text(document.data(of: try #require(document.firstChild(of: bodyNode(document))))) == "abcd")
  }

  @Test func deepNestingKeepsEveryLevel() {
    let document = HTMLDocument(Array((String(repeating: "<div>", count: 20_000) + "<p>a<p>b").utf8))
    let path = Array(sequence(first: bodyNode(document), next: document.lastChild(of:)))
    #expect(path.count == 20_003)
    #expect(markup(document, path[20_000]) == "<p>a</p><p>b</p>")
  }

  @Test(arguments: ["<p>x", "<div>x</div>", "<i><div></i>x", "<table><td>", "<template><tr>", "<svg><desc>"])
  func nodeCountDoesNotExceedTheInputSize(repeated: String) {
    let source = "<p>" + (0..<100).map { "<b id=\($0)>" }.joined() + String(repeating: repeated, count: 2000)
    #expect(HTMLDocument(Array(source.utf8)).nodeCount <= source.utf8.count)
  }
}
