import JSON
import Testing

@testable import Tables

/// Tables with irregularities that users are unlikely to notice.
@Suite("Odd tables") struct OddTableTests {
  @Test("in a table without headings, a first row with fewer cells is data")
  func shortFirstRow() throws {
    let file = Array("http://a/1,\nhttp://a/2,old\nhttp://a/3,\n".utf8)
    #expect(try values(file, "1") == [#"["http://a/1"]"#, #"["http://a/2"]"#, #"["http://a/3"]"#])
  }

  @Test(
    "a first row that resembles the rows below it is data, unless the template names a heading",
    arguments: [
      "ann@a.example,Ann\nbob@b.example,Bob", "17,Ann\n8,Bob", "A-1,Ann\nBC-22,Bob", "2026-01-01,Ann\n2026-02-01,Bob",
    ])
  func rowsAlone(text: String) throws { #expect(try values(Array(text.utf8), "1").count == 2) }

  @Test(
    "headings may have digits", arguments: ["Name,2024,2025\nAnn,17,20\nBob,8,3", "Address 1,Town\nMain Street 5,Ulm"])
  func headings(text: String) throws {
    #expect(try values(Array(text.utf8), "1").count == text.split(separator: "\n").count - 1)
  }

  @Test("a first row of plain words is a heading, unless the user specifies that there are no headings")
  func noHeadings() throws {
    let file = Array("ann,x\nbob,y\n".utf8)
    func count(_ template: String, _ hasNoHeadings: Bool) throws(TableError) -> Int {
      var order = TaskMaker.Options()
      order.template = try RowTemplate(JSONValue(trusted: Array(template.utf8)[...]))
      order.hasNoHeadings = hasNoHeadings
      var maker = try TaskMaker(order, name: "x.csv", head: file[...], isWholeFile: true)
      maker.append(file)
      while try maker.next() != nil {}
      maker.end()
      while try maker.next() != nil {}
      return maker.count
    }
    let numbered = #"{"task":"echo","args":"{{1}}"}"#
    #expect(try count(numbered, false) == 1 && count(numbered, true) == 2)
    #expect(
      refusal { () throws(TableError) in _ = try count(#"{"task":"echo","args":"{{ann}}"}"#, true) }.contains("{{1}}"))
  }

  @Test("each inner array of a JSON array is a row, on one line or on several")
  func listOfLists() throws {
    #expect(try values(Array(#"[["ann", "A"], ["bob", "B"]]"#.utf8), "1") == [#"["ann"]"#, #"["bob"]"#])
    #expect(try values(Array("[\n[\"ann\", 1],\n[\"bob\", 2]\n]".utf8), "1") == [#"["ann"]"#, #"["bob"]"#])
    #expect(try values(Array("[[\"a\"], 1]\n[[\"b\"], 2]\n".utf8), "1") == [#"[["a"]]"#, #"[["b"]]"#])
  }

  @Test("the apostrophe that Ignareo's CSV output puts before a formula character is removed on input")
  func marks() throws {
    #expect(try values(Array("phone,name\n'+49 30 123,'tis\n".utf8), "phone", "name") == [#"["+49 30 123","'tis"]"#])
  }

  @Test("a number in a JSON row can be a task's ID or key")
  func numberedIDs() throws {
    let lines = try made(Array(#"{"id":17}"#.utf8), #"{"task":"echo","args":"{{id}}","id":"{{id}}","key":"{{id}}"}"#)
      .lines
    #expect(lines == [#"{"task":"echo","args":17,"id":"17","key":"17"}"#])
  }

  @Test("a malformed first URL is reported, and so is a line with two URLs")
  func misspeltURL() {
    func errorText(_ text: String) -> String {
      refusal { () throws(TableError) in _ = try made(Array(text.utf8), nil).lines }
    }
    #expect(
      errorText("http//a.example/1\nhttp://a.example/2\n").hasPrefix("line 1: 'http//a.example/1' is not a valid URL"))
    #expect(errorText("http://a.example/1\nhttp://a.example/2 http://a.example/3\n").contains("line 2"))
  }

  @Test("a flow's own variables do not prevent a file from being read as a URL list")
  func flowOverList() throws {
    let flow = #"{"task":"flow","args":{"steps":[{"get":"{{url}}","as":"a"}],"return":{"s":"{{a.status}}"}}}"#
    let lines = try made(Array("http://a/\nhttp://b/\n".utf8), flow).lines
    #expect(lines.count == 2 && lines[1].contains(#""get":"http://b/""#) && lines[1].contains("{{a.status}}"))
  }

  @Test("Polish text in Windows-1250 is rejected instead of being read as Windows-1252")
  func centralEurope() {
    let name = Array("name\nMicha".utf8) + [0xb3] + Array("owski\n".utf8)
    #expect(refusal { () throws(TableError) in _ = try values(name, "name") } != "nothing was refused")
    let spanish = Array("name\nA".utf8) + [0xf1] + Array("o 1".utf8) + [0xaa] + Array("\n".utf8)
    #expect(refusal { () throws(TableError) in _ = try values(spanish, "name") } == "nothing was refused")
  }
}
