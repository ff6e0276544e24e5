import HTML
import Testing

private func markdown(_ page: String, selector: String = "body", work: Int = .max) throws -> String? {
  var work = work
  let document = HTMLDocument(Array("<!doctype html><body>\(page)".utf8))
  return try Selector("\(selector)::markdown").values(in: document, limit: 1, work: &work) { url, _ in
    url.contains(":") ? url : "http://h/\(url)"
  }?.first
}

@Suite struct MarkdownTests {
  @Test(arguments: [
    ("10<sup>6</sup> H<sub>2</sub>O", "10<sup>6</sup> H<sub>2</sub>O"),
    ("<b> bold </b><i>and</i> <b>both <i>of</i> them</b>", "**bold** *and* **both _of_ them**"),
    ("<b>a</b><b>b</b> un<i>like</i>ly <b>Note:</b>text <b> </b>", "**ab** un*like*ly Note:text"),
    ("<s>20</s> 15, <del>$9.</del>8", "~~20~~ 15, <del>$9.</del>8"),
    ("<code>a `b`</code> <code>*c*</code><code>d</code>", "`` a `b` `` `*c*d`"),
    ("<code><a href=a>f</a>(x)</code>", "[`f`](http://h/a)`(x)`"),
    ("a<br>b<br> <br>c&nbsp;&nbsp;d<br>", "a  \nb\n\nc d"),
    ("<math><semantics><msup><mi>x</mi><mn>2</mn></msup><annotation>x^2</annotation></semantics></math>", "`x^2`"),
    ("a<script>b</script><style>c</style><!-- d --><noscript>e</noscript>", "a"),
  ])
  func convertsInlineElements(page: String, expected: String) throws { #expect(try markdown(page) == expected) }

  @Test(arguments: [
    ("<a href='a b(c).html'>x</a>", #"[x](http://h/a%20b\(c\).html)"#),
    ("Wow!<a href=a><img src=i.png alt='A [b]'></a>", #"Wow\![![A \[b\]](http://h/i.png)](http://h/a)"#),
    ("<img src='data:image/png;base64,AAAA' alt=x><img src='data:,' data-src=i.png>", "![](http://h/i.png)"),
    (
      "<img src=gray.gif data-original=a.png><img src='' srcset='b.png, c.png 2x'>",
      "![](http://h/a.png)![](http://h/b.png)"
    ),
    ("<img src=a.png data-original=true>", "![](http://h/a.png)"),
    ("<a href=' JavaScript:go()'>x</a> <a name=n>y</a><a href=a> </a>", "x y"),
    ("<a href=a><h2>x</h2><p>y</a>", "## [x](http://h/a)\n\n[y](http://h/a)"),
  ])
  func linksAreResolvedAndUnsafeSchemesAreDropped(page: String, expected: String) throws {
    #expect(try markdown(page) == expected)
  }

  @Test(arguments: [
    ("<p># a<p><span>1984</span>. b<p>- c<br>===<br>&gt; d", "\\# a\n\n1984\\. b\n\n\\- c  \n\\===  \n\\> d"),
    ("&lt;b&gt; 2*3*4 _a_ [b](c) &amp;lt; \\", #"\<b> 2\*3\*4 \_a\_ \[b\](c) \&lt; \\"#),
    ("<h1>a #</h1><h2>C#</h2>", "# a \\#\n\n## C#"),
    ("<a href=a><code>x]: y</code></a>", #"[x\]: y](http://h/a)"#),
    ("snake_case, AT&amp;T, a &lt; b, 3.5 - 1 # 2 | x!", "snake_case, AT&T, a < b, 3.5 - 1 # 2 | x!"),
  ])
  func onlyTextThatCouldBeMarkupIsEscaped(page: String, expected: String) throws {
    #expect(try markdown(page) == expected)
  }

  @Test(arguments: [
    (#"If \(a*b\), then \[ \frac{a}{b} \]."#, #"If `\(a*b\)`, then `\[ \frac{a}{b} \]`."#),
    (#"$x_{1}$ and $$ a \cdot b $$"#, #"`$x_{1}$` and `$$ a \cdot b $$`"#),
    (#"\begin{a}\begin{b}x\\y\end{b}\end{a} *"#, #"`\begin{a}\begin{b}x\\y\end{b}\end{a}` \*"#),
    ("<span class=MathJax_Preview>a_*</span><script type='math/tex; mode=display'>a_*</script>", "`a_*`"),
    ("$10/month* or US$ 99, $a*b$", #"$10/month\* or US$ 99, `$a*b$`"#),
    (#"$5* or $6, $$ - $$, $_A/$_B, C:\(x"#, #"$5\* or $6, $$ - $$, $\_A/$\_B, C:\\(x"#),
    (#"C:\(x86) has \(b\) and \(c\\(d)\)"#, #"C:\\(x86) has `\(b\)` and `\(c\\(d)\)`"#),
  ])
  func formulasAreNotEscaped(page: String, expected: String) throws { #expect(try markdown(page) == expected) }

  @Test(arguments: [
    ("<svg aria-label=Yes></svg>", "<svg><title>No</title></svg>", "Yes | No"),
    ("<span title=Yes><svg></svg></span>", "<img src='data:,' alt=No>", "Yes | No"),
    ("<input type=checkbox checked>", "<input type=checkbox>", "☑ | ☐"),
    ("<i class='bi bi-check'></i>", "<span class=icon-no></span>", "(icon: bi-check) | (icon: icon-no)"),
    ("<svg><path d=a /></svg><svg><path d=b /></svg>", "<svg><path d=a /></svg>", "(icon 1) (icon 2) | (icon 1)"),
    ("a<i class=icon></i>", "<span class=skeleton></span><i hidden class=icon></i>", "a |"),
  ])
  func iconOnlyCellGetsATextDescription(first: String, second: String, expected: String) throws {
    let row = try markdown("<table><tr><td>\(first)<td>\(second)</table>")?.prefix { $0 != "\n" }
    #expect(row == "| \(expected) |")
  }

  @Test(arguments: [
    ("<ol start=9><li>a<li>b<ul><li>c</ul></ol>", "9. a\n10. b\n    - c"),
    ("<ul><li>a</li><ul><li>b</ul><li>c</ul>", "- a\n  - b\n- c"),
    ("<ol><li>a<li value=7>b</ol><ol reversed><li>c<li>d</ol>", "1. a\n\n7) b\n\n2. c\n\n1) d"),
    ("<ul><li><p>a<p>b<li><li><hr>c</ul>", "- a\n\n  b\n\n- c"),
    ("<blockquote>a<pre>b\n\n c</pre></blockquote>", "> a\n>\n> ```\n> b\n>\n>  c\n> ```"),
    ("<hr><h3><div>1</div>a<p>b</h3><hr><hr>c<hr>", "### 1 a\n\nb\n\n---\n\nc"),
  ])
  func convertsListsQuotesHeadingsAndRules(page: String, expected: String) throws {
    #expect(try markdown(page) == expected)
  }

  @Test(arguments: [
    ("<pre>\n```\n&lt;a&gt;\n</pre>", "````\n```\n<a>\n````"),
    ("<pre><code class='x language-c++'><div>a</div><div>  b</div></code></pre>", "```c++\na\n  b\n```"),
    ("<code><div>a<br></div><div><br></div><div>\tb</div></code>", "```\na\n\n\tb\n```"),
    ("<div class=highlight-sql><div class=highlight><pre>a<button>Copy</button></pre></div></div>", "```sql\na\n```"),
    ("<pre class=linenos><span class=linenos> 1</span>a=<span class=n>1</span></pre>", "```\na=1\n```"),
    ("<table><tr><td class=linenos><div><pre>1\n2</pre></div><td><pre>3\n4</pre></table>", "```\n3\n4\n```"),
    (
      "<table><tr><th colspan=2>a.py<tr><td class=linenos><pre>1\n2</pre><td><pre>if a:\n  b</pre></table>",
      "a.py\n\n```\nif a:\n  b\n```"
    ),
  ])
  func codeIsVerbatim(page: String, expected: String) throws { #expect(try markdown(page) == expected) }

  @Test(arguments: [
    ("<tr><th>a|b<th><code>|</code><tr><td>c<td><p>d<p>e", "| a\\|b | `\\|` |\n| --- | --- |\n| c | d <br> e |"),
    ("<tr><td rowspan=2>a<td colspan=2>b<tr><td>c<td>d", "| a | b | |\n| --- | --- | --- |\n| | c | d |"),
    ("<caption>t</caption><tr><td colspan=999>a<tr><td>b<td>c", "t\n\n| a | |\n| --- | --- |\n| b | c |"),
    ("<tr><td>menu<td><h1>a</h1><table><tr><td>b<td>c</table>", "menu\n\n# a\n\n| b | c |\n| --- | --- |"),
  ])
  func convertsTables(rows: String, expected: String) throws {
    #expect(try markdown("<table>\(rows)</table>") == expected)
  }

  @Test(arguments: ["<div>", "<blockquote>", "<ul><li>", "<table><tr><td>", "<b><a href=a>"])
  func deepNestingLosesNoTextAndDoesNotOverflowTheStack(tags: String) throws {
    let text = try #require(try markdown(String(repeating: "\(tags)x ", count: 20_000)))
    #expect(text.utf8.count { $0 == UInt8(ascii: "x") } == 20_000)
    #expect(text.utf8.count < 60 * 20_000)
  }

  @Test func longURLRepeatedInManyBlocksExhaustsTheWorkBudget() throws {
    let page = "<a href=\(String(repeating: "u", count: 10_000))>\(String(repeating: "<div>x</div>", count: 10_000))"
    #expect(try markdown(page, work: 1 << 20) == nil)
  }

  @Test func anElementIsWrittenWithoutItsAncestors() throws {
    #expect(try markdown("<ul><li>a <b>b</b></ul>", selector: "li") == "a **b**")
    #expect(try markdown("<table><tr><td>a<td>b</table>", selector: "tr") == "a\n\nb")
  }

  @Test func xhtmlSupportsSelfClosingTagsAndCDATA() {
    let page = Array("<html><head><title/><script src='a'/></head><body><a href='b'/>c<br/><![CDATA[d]]></body>".utf8)
    var work = Int.max
    let content = MainContent(of: HTMLDocument(page, isXHTML: true), work: &work)
    #expect(content?.markdown(work: &work) { url, _ in url } == "c  \nd")
  }
}
