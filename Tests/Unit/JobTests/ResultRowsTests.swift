import JSON
import Testing

@testable import Job

@Suite struct ResultRowsTests {
  private static let ok =
    #"{"seq":1,"index":7,"id":"a","status":"ok","value":{"status":200,"body":"x\ny"},"node":"n1","attempts":1,"#
    + #""queued_ms":3.1,"duration_ms":18.4}"#
  private static let error =
    #"{"seq":2,"index":8,"status":"error","error":{"code":"timeout","message":"30 s","retryable":true},"attempts":1,"#
    + #""queued_ms":1,"duration_ms":2}"#

  /// Formats the result lines, and returns the output text and the warnings for the user.
  private func write(
    _ lines: [String], _ format: ResultFormat, _ columns: [String]? = nil, hasMark: Bool = false
  ) -> (text: String, remarks: [String]) {
    var rows = ResultRows(format, columns: columns, hasByteOrderMark: hasMark)
    var bytes: [UInt8] = []
    var remarks: [String] = []
    for line in lines { remarks += rows.add(Array(line.utf8)[...], into: &bytes) }
    remarks += rows.end(into: &bytes)
    return (String(decoding: bytes, as: UTF8.self), remarks)
  }

  /// Returns the formatted cell for `value`, which is written between two empty cells.
  private func cell(_ value: String, _ format: ResultFormat = .csv) -> String {
    let row =
      write([#"{"value":\#(value)}"#], format, ["id", "value", "node"]).text.split(separator: "\r\n").last ?? ""
    return String(row.dropFirst().dropLast())
  }

  @Test("a result line is written unchanged without columns, and as an object of the selected fields with columns")
  func lines() {
    #expect(write([Self.ok, Self.error], .lines).text == Self.ok + "\n" + Self.error + "\n")
    #expect(
      write([Self.ok, Self.error], .lines, ["id", "value.status", "error.code"]).text == """
        {"id":"a","value.status":200,"error.code":null}
        {"id":null,"value.status":null,"error.code":"timeout"}

        """)
  }

  @Test("a table has the selected columns with their names as headings, and CRLF at the end of each row")
  func named() {
    let (text, remarks) = write([Self.ok, Self.error], .csv, ["id", "value.status", "error.code"])
    #expect(text == "id,value.status,error.code\r\na,200,\r\n,,timeout\r\n")
    #expect(remarks.isEmpty)
  }

  @Test("a table's default columns have the id first, include the value's members, and end with the response body")
  func usual() {
    #expect(
      write([Self.ok, Self.error], .csv).text
        == "id,index,status,value.status,error.code,error.message,node,attempts,duration_ms,value.body\r\n"
        + "a,7,ok,200,,,n1,1,18.4,\"x\ny\"\r\n,8,error,,timeout,30 s,,1,2,\r\n")
  }

  @Test("values that are not objects go in a single value column, even if other values are objects")
  func plainValues() {
    let head = "id,index,status,value,error.code,error.message,node,attempts,duration_ms\r\n"
    #expect(
      write([#"{"index":0,"value":7}"#, #"{"index":1,"value":{"a":1}}"#], .csv).text
        == head + ",0,,7,,,,,\r\n,1,,\"{\"\"a\"\":1}\",,,,,\r\n")
    #expect(write([], .csv).text == head)
  }

  @Test("a failed request's row includes its URL and status")
  func target() {
    let line = #"{"status":"error","error":{"code":"http_status","http":{"url":"http://h/","status":404}}}"#
    let text = write([line], .csv).text
    #expect(text.contains(",error.http.url,error.http.status,") && text.contains(",http://h/,404,"))
  }

  @Test("a field that first appears after the columns were chosen causes a warning")
  func later() {
    let first = Array(repeating: #"{"value":{"a":1}}"#, count: ResultRows.sampleResults)
    let (text, remarks) = write(first + [#"{"value":{"a":2,"b":3}}"#, #"{"value":4}"#], .csv)
    #expect(text.split(separator: "\r\n").count == first.count + 3)
    #expect(remarks.count == 1 && remarks[0].contains("value.b, value.") && remarks[0].contains("--columns"))
  }

  @Test("results are buffered only until the columns are known")
  func held() {
    var rows = ResultRows(.csv, columns: nil, hasByteOrderMark: false)
    var bytes: [UInt8] = []
    for _ in 1..<ResultRows.sampleResults { _ = rows.add(Array(Self.ok.utf8)[...], into: &bytes) }
    #expect(bytes.isEmpty)
    _ = rows.add(Array(Self.ok.utf8)[...], into: &bytes)
    #expect(bytes.count > 20_000)
    rows = ResultRows(.csv, columns: nil, hasByteOrderMark: false)
    bytes = []
    let page = String(repeating: "x", count: ResultRows.sampleBytes)
    _ = rows.add(Array(#"{"value":"\#(page)"}"#.utf8)[...], into: &bytes)
    #expect(bytes.count > ResultRows.sampleBytes)
  }

  @Test(
    "cells are quoted only when necessary, and null becomes an empty cell",
    arguments: [
      (#""a""#, "a"), (#""a,b""#, #""a,b""#), (#""say \"hi\"""#, #""say ""hi""""#), (#""a\nb""#, "\"a\nb\""),
      (#""a\rb""#, "\"a\rb\""), ("null", ""), ("true", "true"), ("1.50", "1.50"), ("[1,2]", #""[1,2]""#),
      (#"{"a":"b"}"#, #""{""a"":""b""}""#), (#""""#, ""), (#"" x ""#, " x "), (#""Grüße 漢""#, "Grüße 漢"),
      (#""a\tb""#, "a\tb"), ("12345678901234567890", "12345678901234567890"),
    ])
  func quoting(_ value: String, _ expected: String) { #expect(cell(value) == expected) }

  @Test(
    "text that a spreadsheet would treat as a formula is prefixed with an apostrophe, but numbers are not",
    arguments: [
      (#""=1+1""#, "'=1+1"), (#""@SUM(A1)""#, "'@SUM(A1)"), (#""+49 30""#, "'+49 30"), (#""-x""#, "'-x"),
      (#""\tx""#, "'\tx"), (#""=A1,B1""#, "\"'=A1,B1\""), (#""-3.5""#, "-3.5"), (#""+3""#, "+3"), (#""-""#, "-"),
      ("-3.5", "-3.5"), (#""a=1""#, "a=1"),
    ])
  func formulas(_ value: String, _ expected: String) { #expect(cell(value) == expected) }

  @Test("tabs separate TSV cells, and a cell that contains a tab is quoted")
  func tabs() {
    #expect(write([Self.ok], .tsv, ["id", "status"]).text == "id\tstatus\r\na\tok\r\n")
    #expect(cell(#""a\tb""#, .tsv) == "\"a\tb\"" && cell(#""a,b""#, .tsv) == "a,b")
  }

  @Test("a row with a single empty cell is quoted, because readers skip blank lines")
  func blankRow() {
    #expect(write([Self.error, Self.ok], .csv, ["id"]).text == "id\r\n\"\"\r\na\r\n")
  }

  @Test("the byte order mark is written once, before the headings")
  func mark() {
    #expect(
      Array(write([Self.ok], .csv, ["id"], hasMark: true).text.utf8) == [0xef, 0xbb, 0xbf] + Array("id\r\na\r\n".utf8))
  }

  @Test("a column that no result has is reported once, with the available fields and a suggestion")
  func misspelt() {
    let many = Array(repeating: Self.ok, count: FieldWatch.warningThreshold + 5)
    for lines in [[Self.error, Self.ok], many] {
      let (text, remarks) = write(lines, .csv, ["id", "value.stauts"])
      #expect(text.contains("a,\r\n"))
      #expect(remarks.count == 1)
      #expect(remarks.first?.contains("value.stauts is empty") == true)
      #expect(remarks.first?.contains("did you mean value.status? Available: value.status, value.body.") == true)
    }
  }

  @Test("a column is not reported as misspelled if some result has it or no result could have it")
  func notMisspelt() {
    #expect(write([Self.error], .csv, ["value.status"]).remarks.isEmpty)
    #expect(write([Self.ok], .csv, ["error.code", "error.http.url"]).remarks.isEmpty)
    #expect(write([Self.ok, #"{"value":{"rare":1}}"#], .csv, ["value.rare"]).remarks.isEmpty)
  }

  @Test("a field path descends into objects and arrays, and can match a member name that contains a dot")
  func paths() throws {
    let result = try JSONValue.parse(#"{"value":{"items":[{"price":1},{"price":2}],"a.b":3,"headers":{"x":"y"}}}"#)
    for (name, text) in [
      ("value.items.1.price", "2"), ("value.a.b", "3"), ("value.headers.x", "\"y\""), ("value.items.2.price", nil),
    ] as [(String, String?)] {
      #expect(ResultField(name).value(in: result)?.text == text)
      var cells: [Range<Int>?] = [nil]
      FieldTree([ResultField(name)]).collect(from: result, into: &cells)
      #expect(cells[0].map { result[offsets: $0].text } == text)
    }
  }

  @Test("fields are found despite whitespace and escapes, in objects within arrays, and in a line that is a slice")
  func offsets() throws {
    let text = Array(#"null {"value" : { "\u0061" : [0, {"b": [7 , "x"]}], "c": 1, "c": null }}"#.utf8)
    let result = try JSONValue.parse(text[5...])
    let names = ["value.a.1.b.1", "value.c", "value.a.0", "value.d"]
    var cells = [Range<Int>?](repeating: nil, count: names.count)
    FieldTree(names.map { ResultField($0) }).collect(from: result, into: &cells)
    #expect(cells.map { $0.map { result[offsets: $0].text } } == ["\"x\"", "null", "0", nil])
  }

  @Test(arguments: [(#"{"status":200,"new":1}"#, "value.new."), ("7", "value."), ("[7]", "value."), ("null", nil)])
  func aValueWithoutAColumnIsReported(value: String, name: String?) {
    let remarks = write(Array(repeating: Self.ok, count: 1_001) + [#"{"value":\#(value)}"#], .csv).remarks
    #expect(remarks.map { $0.contains("more: \(name ?? "") ") } == (name == nil ? [] : [true]))
  }

  @Test func aDottedNameDoesNotHideALaterMember() {
    let lines = Array(repeating: #"{"value":{"a.b":1}}"#, count: 1_001) + [#"{"value":{"a":{"b":7},"a.b":8}}"#]
    #expect(write(lines, .csv).remarks.map { $0.contains("more: value.a. ") } == [true])
  }
}
