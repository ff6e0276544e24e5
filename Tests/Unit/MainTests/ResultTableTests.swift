import Testing

@testable import Main

@Suite struct ResultTableTests {
  private func pages(_ pages: [[String]], names: [String]? = nil, width: Int = 80) -> [String] {
    var table = ResultTable(names: names, width: width)
    return pages.map { lines in
      for line in lines { table.add(Array(line.utf8)[...]) }
      return table.page()
    }
  }

  private static let ok =
    #"{"seq":1,"index":7,"id":"mine","status":"ok","value":{"a":1},"node":"n2","duration_ms":18.4}"#
  private static let error =
    #"{"seq":2,"index":8,"id":"other","status":"error","error":{"code":"timeout","message":"30 s"}}"#

  @Test("the ID comes first, an error shows its code and message, and the headings are printed once")
  func usual() {
    #expect(
      pages([[Self.ok, Self.error], [Self.ok], []]) == [
        """
        ID     INDEX  STATUS  NODE  DURATION  VALUE OR ERROR
        mine       7  ok      n2     18.4 ms  {"a":1}
        other      8  error   -            -  timeout: 30 s

        """, "mine       7  ok      n2     18.4 ms  {\"a\":1}\n", "",
      ])
  }

  @Test("the ID column is omitted if no task has an ID")
  func noIDs() {
    #expect(pages([[#"{"index":0,"status":"ok","value":7}"#]])[0].hasPrefix("INDEX  STATUS"))
  }

  @Test("named fields are the columns")
  func named() {
    #expect(pages([[Self.ok, Self.error]], names: ["id", "value.a"])[0] == "id     value.a\nmine   1\nother  -\n")
  }

  @Test("no row is wider than the terminal, even on a later page", arguments: [30, 50, 80])
  func width(_ width: Int) {
    let id = String(repeating: "i", count: 60)
    let value = String(repeating: "v", count: 5000)
    let long = #"{"index":9,"id":"\#(id)","status":"ok","value":"\#(value)"}"#
    for page in pages([[Self.ok, Self.error], [long], [Self.ok]], width: width) {
      #expect(page.split(separator: "\n").allSatisfy { $0.count <= width })
    }
  }
}
