import JSON
import Testing

@testable import Tables

@Suite struct NullCellTests {
  @Test("with |null, an empty cell is null, and any other cell is converted as usual")
  func cells() throws {
    let rows = try values(Array("k,due\na,\nb, \nc,12\n".utf8), "due|null", "due|number|null")
    #expect(rows == ["[null,null]", "[null,null]", #"["12",12]"#])
  }

  @Test("with |null, an empty string in a JSON row is null")
  func rowsOfJSON() throws {
    let rows = try values(Array(#"[{"due":""},{"due":null},{"due":"x"}]"#.utf8), "due|null", as: "rows.json")
    #expect(rows == ["[null]", "[null]", #"["x"]"#])
  }

  @Test("|null is rejected inside a longer string", arguments: ["on {{due|null}}", "{{due|null}}{{k}}"])
  func partOfString(text: String) {
    let file = Array("k,due\na,\n".utf8)
    let error = refusal { () throws(TableError) in _ = try made(file, #"{"task":"echo","args":"\#(text)"}"#) }
    #expect(error.hasPrefix("|null needs a whole string"))
  }
}
