import Clockwork
import Optimized
import Testing

@testable import HTML

@Suite struct PartialParsingTests {
  private func first(_ selector: Selector, in document: HTMLDocument) -> String? {
    var work = Int.max
    return selector.values(in: document, limit: 1, work: &work)?.first
  }

  /// Checks that early stopping does not change the first match, on a page padded so that the parser's first checkpoint
  /// is at the end of `head`.
  ///
  /// - Returns: whether the parser stopped early.
  @discardableResult private func check(_ text: String, _ head: String, _ rest: String) throws -> Bool {
    let selector = try Selector(text)
    let page = Array((String(filledWith: " ", count: Limits.firstCheckpoint - head.utf8.count) + head + rest).utf8)
    let start = HTMLDocument(page) { !selector.looksAhead && first(selector, in: $0) != nil }
    #expect(first(selector, in: start) == first(selector, in: HTMLDocument(page)), "\(text) in \(head)|\(rest)")
    return start.openElement != nil
  }

  @Test(
    "parsing does not stop early if later markup can change the first match",
    arguments: [
      ("h1", "<h1>a<br>", "b"), ("h1", "<table><td><h1>a</h1>", "</td><h1>b</h1>"),
      ("b > div > p", "<b><div><p>a</p>", "</b>"),
      ("p", "<p></p>", "<frameset>"), (".x", "<p class=x>a</p>", "b<BODY class=x>"),
      ("p ::attr(id)", "<p id=a>a</p>", "<p><i id=b>"), ("form", "<form><div>a</form>", "b"),
      ("p:last-child", "<p>a</p>", "<p>b"), ("p:not(:has(+ hr))", "<p>a</p>", "<hr><p>b"),
    ])
  func laterMarkup(selector: String, head: String, rest: String) throws { try check(selector, head, rest) }

  @Test("on random pages, stopping early gives the same first match as parsing the whole page")
  func randomPages() throws {
    let tags = "a b p p div div h1 h1 li form table td template object svg select nobr body html frameset".split(
      separator: " ")
    let selectors = [
      "h1", "p", "div > p", ".x", "b *", "p + *, li", "*::attr(class)", "body > :nth-child(2)", "form, a",
    ]
    var random = SplitMix64(seed: 1)
    var stops = 0
    func markup() -> String {
      (0..<12).map { number in
        let tag = tags.randomElement(using: &random) ?? ""
        return ["<\(tag)>\(number)", "<\(tag) class=x>", "</\(tag)>", "</\(tag)>"].randomElement(using: &random) ?? ""
      }.joined()
    }
    for round in 0..<10_000 where try check(selectors[round % selectors.count], markup(), markup()) { stops += 1 }
    #expect(stops > 200)
  }
}
