import Testing

@testable import Tables

@Suite("A row's template") struct TemplateTests {
  private static let file = Array("url,First name,First name,amount,2,a|b,q\nhttp://a/,Zoë,x,7,y,z,R&B #1\n".utf8)

  private func task(_ template: String) throws(TableError) -> String {
    try made(Self.file, template, as: "rows.csv").lines[0]
  }

  @Test("placeholders are filled by heading or column number, and a number keeps its type if it is the entire string")
  func filled() throws {
    let arguments =
      #"{"url":"{{url}}?q={{q}}&n={{4 | url}}","json":{"n":"{{amount|number}}","t":"{{a|b}} {{ amount }}"}}"#
    #expect(
      try task(#"{"task":"http","args":\#(arguments)}"#)
        == #"{"task":"http","args":{"url":"http://a/?q=R%26B%20%231&n=7","json":{"n":7,"t":"z 7"}},"#
        + #""id":"http://a/?q=R&B #1&n=7"}"#
    )
    #expect(
      try task(#"{"task":"echo","args":"\\{{url}} {{{1}}}","id":"{{amount}}"}"#).contains(#""{{url}} {http://a/}""#))
  }

  @Test("a cell that is an http task's entire URL is normalized as in a URL list, but is unchanged elsewhere")
  func address() throws {
    let file = Array("site,n\n example.com/a ,1\n".utf8)
    let template = #"{"task":"http","args":{"url":"{{site}}","json":{"url":"{{site}}"}}}"#
    #expect(
      try made(file, template, as: "x.csv").lines == [
        #"{"task":"http","args":{"url":"http://example.com/a","json":{"url":" example.com/a "}},"id":"example.com/a"}"#
      ])
  }

  @Test("{{line}} is the entire line of a text file, or a table's column of that name")
  func lines() throws {
    let words = Array("one\n\n two, \"three\" \n".utf8)
    let template = #"{"task":"echo","args":"{{line}}"}"#
    #expect(try made(words, template, as: "words.txt").lines.map { $0.contains("one") } == [true, false])
    for (name, text) in [("t.csv", "line,n\nx,1\n"), ("-", "order,line,qty\n1,x,2\n"), ("t.txt", "n\tline\n1\tx\n")] {
      #expect(try made(Array(text.utf8), template, as: name).lines == [#"{"task":"echo","args":"x"}"#], "\(name)")
    }
    let flow = #"{"task":"flow","args":{"steps":[{"get":"http://a/{{line}}","as":"p"}],"return":"{{p.body}}"}}"#
    #expect(try made(Array("one\n".utf8), flow, as: "words.txt").lines[0].contains("http://a/one"))
  }

  @Test("a flow's own variables are left unchanged, and braces in cells are escaped")
  func flow() throws {
    let file = Array("url,note\nhttp://a/,{{x}}\n".utf8)
    let template =
      #"{"task":"flow","args":{"steps":[{"get":"{{url}}","as":"page"},{"set":{"a":"{{page.status}} {{note}}"}}]}}"#
    #expect(
      try made(file, template, as: "x.csv").lines[0]
        == template.replacing("{{url}}", with: "http://a/").replacing("{{note}}", with: #"\\{{x}}"#)
    )
  }

  @Test(
    "an invalid template is rejected before any row is read",
    arguments: [
      (#"{"task":"echo","args":"{{urll}}"}"#, "the table has no column 'urll'; did you mean {{url}}?"),
      (#"{"task":"echo","args":"{{First name}}"}"#, "columns 2, 3 are all called 'First name'"),
      (#"{"task":"echo","args":"{{2}}"}"#, "{{2}} may mean column 2, or column 5"),
      (#"{"task":"echo","args":"{{9}}"}"#, "{{9}} names no column: the table has 7"),
      (#"{"task":"echo","args":"{{amount|numbr}}"}"#, "there is no function 'numbr'; did you mean number?"),
      (#"{"task":"echo","args":"x"}"#, "the template names no column"),
      (#"{"args":"{{url}}"}"#, "the template: /task: task is missing"),
      (#"{"task":"echo","args":"{{url}}","timeout":5}"#, "timeout"),
    ])
  func refused(_ template: String, _ cause: String) {
    let message = refusal { () throws(TableError) in _ = try task(template) }
    #expect(message.contains(cause), "\(message)")
  }

  @Test("a task field that a row makes invalid is reported with the row's line number")
  func fields() {
    let message = refusal { () throws(TableError) in
      _ = try made(Array("t,u\n5,1\n-1,1\n".utf8), #"{"task":"echo","timeout_s":"{{t|number}}"}"#)
    }
    #expect(message.hasPrefix("line 3: /timeout_s: "), "\(message)")
  }

  @Test("JSON rows are read from NDJSON or from one array, and their values keep their types")
  func json() throws {
    let template = #"{"task":"echo","args":["{{a}}","{{b.c}}","{{a|number}}"]}"#
    let rows = #"{"a":1,"b":{"c":[2]}}"# + "\r\n\n" + #"{"b":{"c":null},"a":"3,5"}"#
    let tasks = [#"{"task":"echo","args":[1,[2],1]}"#, #"{"task":"echo","args":["3,5",null,3.5]}"#]
    #expect(try made(Array(rows.utf8), template).lines == tasks)
    let list = "[" + rows.replacing("\r\n\n", with: ",\n") + "]\n"
    for size in [1, 5, 1_000] { #expect(try made(Array(list.utf8), template, pieces: size).lines == tasks) }
    #expect(try made(utf16(rows), template).lines == tasks)
    #expect(try made(Array("[1,2]\n[3,4]".utf8), #"{"task":"echo","args":"{{2}}"}"#).lines.count == 2)
    let missing = refusal { () throws(TableError) in _ = try made(Array(#"{"aa":1}"#.utf8), template) }
    #expect(missing.contains("has no column 'a'; did you mean {{aa}}?"), "\(missing)")
    let later = refusal { () throws(TableError) in
      _ = try made(Array("{\"a\":1}\n\n{\"b\":1}".utf8), #"{"task":"echo","args":"{{a}}"}"#)
    }
    #expect(later == "line 3: the row has no 'a'", "\(later)")
  }
}

@Suite("Items of a pool") struct ItemTests {
  @Test("a table row becomes an object, a URL of a list becomes a string, and JSON is unchanged")
  func items() throws {
    func items(_ text: String, _ name: String = "x") throws(TableError) -> [String] {
      try made(Array(text.utf8), as: name, items: true).lines
    }
    #expect(
      try items("user;age;\r\nann;7;\r\nbob;;x\r\n") == [
        #"{"user":"ann","age":"7"}"#, #"{"user":"bob","age":"","3":"x"}"#,
      ])
    #expect(try items("user\nann\nbob\n", "x.csv") == [#"{"user":"ann"}"#, #"{"user":"bob"}"#])
    #expect(try items("a.example\nhttp://b/\n") == [#""a.example""#, #""http://b/""#])
    #expect(try items("\"a.html\"\n7\n") == ["\"a.html\"", "7"])
    #expect(throws: TableError.self) { try items("a,a\n1,2\n") }
    // A single line is not enough evidence to infer a separator or a heading.
    #expect(try items("city\nBerlin\nParis\nWashington, D.C.\n", "x.csv").count == 3)
    #expect(throws: TableError.self) { try items("ann\nbob\n", "names.txt") }
    let late = "a,b\n" + String(repeating: "1,x\n", count: 300)
    #expect(try items(late, "x.csv").count == 300)
  }
}
