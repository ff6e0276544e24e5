import Clockwork
import HTML
import Testing

/// Returns the values of `field` for each item that the selector `each` matches.
private func fields(_ field: String, ofEach each: String, in page: String, limit: Int = .max, work: inout Int) throws
  -> [[String]?]
{
  let items = try #require(try Selector(each).items(in: HTMLDocument(Array(page.utf8)), work: &work))
  var search = ItemSearch(try ItemSelector(field), in: items, limit: limit)
  return items.elements.map { search.values(of: $0, work: &work) }
}

private func cells(_ field: String, ofEach each: String, in page: String, limit: Int = .max) throws -> [String] {
  var work = 10_000_000
  return try fields(field, ofEach: each, in: page, limit: limit, work: &work).map { $0?.joined(separator: " ") ?? "?" }
}

@Suite struct ItemTests {
  private let shop = """
    <div class=list><ul><li id=1 class=sold>new <h3>Tea</h3><p><b>3</b> <b>4</b></p></li>
    <li><h3 id=h>Milk</h3></li><li id=3><b>5</b><template><h3>no</h3></template></li></ul></div>
    <dl><dt>a<dd>1<dd>2<dt>b<dt>c<dd><i>3</i></dl>
    """

  @Test(arguments: [
    ("h3", ["Tea", "Milk", ""]), ("b", ["3 4", "", "5"]), ("p b, h3", ["Tea 3 4", "Milk", ""]),
    ("b, p > b", ["3 4", "", "5"]), ("> b", ["", "", "5"]), (":scope > * > b", ["3 4", "", ""]),
    ("b + b", ["4", "", ""]), ("h3 ~ p :first-child", ["3", "", ""]), ("div b", ["", "", ""]),
    ("::attr(id)", ["1", "", "3"]), ("li::attr(id)", ["1", "", "3"]), ("*::attr(id)", ["1", "h", "3"]),
    ("::text", ["new Tea 3 4", "Milk", "5"]), (":scope", ["new Tea 3 4", "Milk", "5"]),
    ("::own-text", ["new", "", ""]), (":scope.sold h3", ["Tea", "", ""]), ("h3:contains(il)", ["", "Milk", ""]),
  ])
  func aFieldIsRelativeToItsItem(field: String, expected: [String]) throws {
    #expect(try cells(field, ofEach: "li", in: shop) == expected)
  }

  @Test(arguments: [
    ("+ dd", ["1", "", "3"]), (":scope + dd i", ["", "", "3"]), ("* + *", ["", "", ""]), ("~ dd", ["1 2", "", "3"]),
  ])
  func siblingCombinatorsStopAtTheNextItem(field: String, expected: [String]) throws {
    #expect(try cells(field, ofEach: "dt", in: shop) == expected)
  }

  /// Searching an item gives the same matches as searching a page that contains only that item, regardless of the
  /// results cached for nested items.
  @Test(arguments: 0..<200 as Range<UInt64>)
  func searchingAnItemEqualsSearchingAPageWithOnlyThatItem(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    func pick(_ choices: String...) -> String { choices.randomElement(using: &random) ?? "" }
    let tags = (0..<60).map { pick("<x-a id=\($0)>", "<x-b id=\($0)>", "<x-c id=\($0)>", "</x-a>", "</x-b>", "</x-c>") }
    let steps = (0..<seed % 3).map { _ in pick("x-a", "x-b", "x-c") + pick(" ", " > ") }
    let field = steps.joined() + pick("x-b", "x-c", "x-b + x-c", "x-c ~ x-b") + "::attr(id)"
    let page = tags.joined()
    var work = Int.max
    let alone = try #require(
      try Selector("x-a::html").values(in: HTMLDocument(Array(page.utf8)), limit: .max, work: &work))
    let expected = try alone.map {
      try Selector(field).values(in: HTMLDocument(Array($0.utf8)), limit: .max, work: &work)
    }
    #expect(try fields(field, ofEach: "x-a", in: page, work: &work) == expected, "\(field)")
    let first = expected.map { $0.map { Array($0.prefix(1)) } }
    #expect(try fields(field, ofEach: "x-a", in: page, limit: 1, work: &work) == first, "\(field)")
  }

  @Test(
    arguments: ["<div><b>x</b></div>", "<div><b>x</b>"],
    ["b", "i", "div u", "~ u", "b:nth-last-child(2n+9)", "b:contains(y)", "div:contains(y)", "div:has(u) > b"])
  func workIsLinearInTheItemsEvenIfTheyAreNotClosed(item: String, field: String) throws {
    let steps = try [500, 2_000].map { count in
      var work = Int.max
      let page = String(repeating: item, count: count) + "<u>z</u>"
      let values = try fields(field, ofEach: "div", in: page, limit: 1, work: &work)
      #expect(values.compactMap(\.self).count == count)
      return Int.max - work
    }
    #expect(steps[1] <= steps[0] * 9 / 2)
  }

  @Test func exhaustedWorkBudgetReturnsNil() throws {
    var work = 300
    let page = "<p>" + String(repeating: "x", count: 1_000)
    #expect(try fields("::text", ofEach: "p", in: page, work: &work) == [nil])
  }

  @Test(arguments: [
    ("li :scope", "can only begin"), (">", "expected a selector"), (".//a", "XPath"),
    (String(repeating: "a ", count: 65), "64 parts"),
  ])
  func errorMessagesExplainTheProblem(field: String, message: String) {
    #expect(#expect(throws: SelectorError.self) { try ItemSelector(field) }?.message.contains(message) == true)
  }
}
