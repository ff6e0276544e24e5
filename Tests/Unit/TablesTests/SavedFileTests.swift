import JSON
import Testing

@testable import Tables

/// Variants of one table, as different programs and systems save it. Each variant must give the same rows.
@Suite("Variants of a saved table") struct SavedFileTests {
  private static let clean = "url,name,amount\nhttp://a.example/1,Zoë,12.5\nhttp://a.example/2,\"Ann, B.\",1234.5\n"
  private static let rows = [#"["http://a.example/1","Zoë",12.5]"#, #"["http://a.example/2","Ann, B.",1234.5]"#]

  private static let semicolons =
    "url;name;amount\r\nhttp://a.example/1;Zoë;12,5\r\nhttp://a.example/2;Ann, B.;1.234,50\r\n"
  private static let tabs =
    "url\tname\tamount\nhttp://a.example/1\tZoë\t12.5\nhttp://a.example/2\t\"Ann, B.\"\t1,234.50"

  private static let files: [(String, [UInt8])] = [
    ("clean", Array(clean.utf8)),
    ("with a byte order mark", [0xef, 0xbb, 0xbf] + clean.utf8),
    (
      "with a mark before quoted headings",
      Array("\u{feff}\"url\",\"name\",\"amount\"\n".utf8) + clean.utf8.dropFirst(16)
    ),
    ("with CRLF", Array(clean.replacing("\n", with: "\r\n").utf8)),
    ("with CR alone, as old Macs", Array(clean.replacing("\n", with: "\r").utf8)),
    ("without a last line break", Array(clean.utf8.dropLast())),
    ("by a German Excel", Array(semicolons.utf8)),
    ("by a German Excel in Windows-1252", semicolons.unicodeScalars.map { UInt8($0.value) }),
    ("with sep=", Array(("sep=;\r\n" + semicolons).utf8)),
    ("with a quoted sep=", Array(("\"sep=;\"\r\n" + semicolons).utf8)),
    ("as tabs", Array(tabs.utf8)),
    ("as Excel's Unicode text", utf16(tabs.replacing("\n", with: "\r\n"))),
    ("as UTF-16 BE", utf16(clean, isBigEndian: true)),
    ("as UTF-16 LE without a mark", utf16(clean, mark: false)),
    ("as UTF-16 BE without a mark", utf16(clean, isBigEndian: true, mark: false)),
    ("with bars", Array("url|name|amount\nhttp://a.example/1|Zoë|12.5\nhttp://a.example/2|Ann, B.|1234.5\n".utf8)),
    ("with a title", Array(("Orders of May\n\n" + clean).utf8)),
    ("with a title and its separators", Array(("Orders of May,,\r\n,,\r\n" + clean).utf8)),
    ("with blank rows", Array(clean.replacing("\n", with: "\n\n,,\n").utf8)),
    ("with empty columns", Array(clean.replacing("\n", with: ",,\n").utf8)),
    ("with blanks and breaks in headings", Array(" url , name ,\"\n amount \"\n".utf8) + clean.utf8.dropFirst(16)),
    ("with blanks before quotes", Array(clean.replacing(",\"Ann", with: ", \"Ann").utf8)),
    ("with DOS's end of file", Array(clean.utf8) + [0x1a]),
  ]

  @Test("every variant gives the same rows", arguments: files.map(\.0))
  func same(_ how: String) throws {
    let file = try #require(Self.files.first { $0.0 == how }).1
    #expect(try values(file, "url", "name", "amount|number") == Self.rows)
    #expect(try values(file, "1", "2", "3|number") == Self.rows)
    for size in 1...7 {
      let args = #"{"task":"echo","args":["{{url}}","{{name}}","{{amount|number}}"]}"#
      let lines = try made(file, args, as: "x", pieces: size).lines
      #expect(lines == Self.rows.map { #"{"task":"echo","args":\#($0)}"# })
    }
  }

  @Test("line breaks inside a cell are one line feed each, however they were saved", arguments: ["\n", "\r\n", "\r"])
  func breaks(_ end: String) throws {
    let text = "url,note\nhttp://a/,\"one\ntwo \"\"2\"\"\n\nthree\"\nhttp://b/,x\n".replacing("\n", with: end)
    #expect(try values(Array(text.utf8), "note") == [#"["one\ntwo \"2\"\n\nthree"]"#, #"["x"]"#])
  }

  @Test(
    "separator characters inside quotes or inside a cell's text are not mistaken for the table's separator",
    arguments: [
      ("a;b;c\n1;2;\"x,y,z\n,p,q\"\n", #"["x,y,z\n,p,q"]"#), ("a\tb\tc\n1,5\t2,5\t3,5\n", #"["3,5"]"#),
      ("a,b,c\n1,2,O&#039;Connor\n", #"["O&#039;Connor"]"#), ("a;b;c\n1;2,5;3,5\n1;2,5;3,5", #"["3,5"]"#),
      ("a,b,c\n1,2,5\" pipe\n", #"["5\" pipe"]"#),
    ])
  func separators(_ text: String, _ last: String) throws {
    #expect(try values(Array(text.utf8), "3").first == last)
    #expect(try values(Array(text.utf8), "c").first == last)
  }

  @Test("a table with one column keeps the commas in its cells")
  func onlyColumn() throws {
    #expect(
      try values(Array("url\nhttp://a/1,2\nhttp://a/3,4\n".utf8), "url") == [
        #"["http://a/1,2"]"#, #"["http://a/3,4"]"#,
      ])
  }

  @Test("a note describes the detected format")
  func notes() throws {
    let template = #"{"task":"echo","args":"{{1}}"}"#
    func note(_ file: [UInt8], _ name: String = "x") throws -> String? { try made(file, template, as: name).note }
    let guess = "; these are treated as headings (otherwise use --no-headings)"
    #expect(try note(Array(Self.clean.utf8)) == "a table of 3 columns separated by commas: url, name, amount\(guess)")
    #expect(
      try note(utf16("Title\n\nurl\tname\na\tb\n"))
        == "a table in UTF-16 of 2 columns separated by tabs: url, name; 2 rows above the headings are skipped\(guess)"
    )
    #expect(
      try note(Array("http://a/;x\nhttp://b/;y".utf8), "x.csv")
        == "a table of 2 columns separated by semicolons without headings")
    #expect(try note(Array("http://a/\nhttp://b/".utf8)) == "a list")
    #expect(try note(Array("{\"a\":1}".utf8)) == "rows of JSON")
  }
}

@Suite("Unreadable tables") struct RefusedFileTests {
  private func text(_ file: [UInt8], _ template: String = #"{"task":"echo","args":"{{a}}{{b|number}}"}"#) -> String {
    refusal { () throws(TableError) in _ = try made(file, template, as: "x.csv") }
  }

  @Test(
    "a malformed table is rejected with the line and the cause",
    arguments: [
      ("a,b\n1,2\nx,\"y\n1,2\n", "line 3: a quoted cell has no closing quote"),
      ("a,b\n1,2\n\"x\"y,1\n", "line 3: unexpected text after the closing quote of cell 1"),
      ("a,b\n1,2\n1,2,3\n", "line 3: the row has 3 cells but the header has 2"),
      ("a,b\n\n\"1\n\",1\n1,1.234\n", "line 5, column 'b': '1.234' may be 1234 or 1.234, and no other number"),
      ("a,b\n1,free\n", "line 2, column 'b': 'free' is not a number"),
      ("a,b\n1,\n", "line 2, column 'b': '' is not a number"),
      ("a,b\n1,\"x\ny\"\n", "line 2, column 'b': 'x y' is not a number"),
      ("a,b\n1,12.5\n2,12,5\n", "line 3: the row has 3 cells"),
    ])
  func broken(_ file: String, _ cause: String) {
    let refused = text(Array(file.utf8))
    #expect(refused.hasPrefix(cause), "\(refused)")
  }

  @Test("an ambiguous number is read with the decimal separator that the file's other numbers use")
  func decimalMarks() throws {
    func read(_ cells: String...) throws -> [String] {
      try values(Array(("n;x\n" + cells.map { "\($0);\n" }.joined()).utf8), "n|number")
    }
    #expect(try read("1.234", "12,5") == ["[1234]", "[12.5]"])
    #expect(try read("1.234", "12.5") == ["[1.234]", "[12.5]"])
    #expect(try read("1,234 €", "1,234.50 €") == ["[1234]", "[1234.5]"])
    #expect(try read("1,234", "1.234.567") == ["[1.234]", "[1234567]"])
    #expect(throws: TableError.self) { try read("1.234", "1,5", "1.5") }
  }

  @Test("a binary file or an unsupported encoding is rejected with the cause")
  func noText() {
    #expect(text([0x50, 0x4b, 0x03, 0x04, 0x14, 0x00]).hasPrefix("this is a workbook"))
    #expect(text([0xd0, 0xcf, 0x11, 0xe0, 0xa1]).hasPrefix("this is an old Excel workbook"))
    // The Russian word "Privet" in Windows-1251, and then é in the DOS and Mac Roman encodings.
    #expect(text(Array("a,b\n".utf8) + [0xcf, 0xf0, 0xe8, 0xe2, 0xe5, 0xf2]).hasPrefix("the text is not UTF-8"))
    #expect(text(Array("a,b\nr".utf8) + [0x82] + Array("sum,1".utf8)).hasPrefix("the text is not UTF-8"))
    #expect(text(Array("a,b\nr".utf8) + [0x8e] + Array("sum,1".utf8)).hasPrefix("the text is not UTF-8"))
  }

  @Test("a file that changes its encoding is rejected at the line where the change occurs")
  func mixed() throws {
    let file = Array("a,b\né,1\n".utf8) + [0xe9, 0x2c, 0x31]
    var order = TaskMaker.Options()
    order.template = try RowTemplate(try .parse(#"{"task":"echo","args":"{{a}}"}"#))
    var maker = try TaskMaker(order, name: "x", head: file.prefix(9), isWholeFile: false)
    maker.append(file)
    let message = refusal { () throws(TableError) in _ = try maker.next() }
    #expect(message.hasPrefix("line 3: the byte 0xe9 is not valid in UTF-8"), "\(message)")
  }

  @Test("the size of a row and its number of cells are limited")
  func bounds() {
    #expect(text(Array("a,b\n1,\"".utf8) + Array(repeating: 0x78, count: 1 << 20)).contains("may be unclosed"))
    #expect(text(Array("a,b\n".utf8) + Array(repeating: 0x2c, count: 5_000)).contains("at most 4096 cells"))
  }
}
