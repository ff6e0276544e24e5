import Testing

@testable import Tables

@Suite("A list of URLs") struct URLListTests {
  @Test("each line becomes a task, and empty lines and comments are skipped")
  func list() throws {
    let file = "\u{feff}# mine\r\n\r\n  http://a.example/?x=1,2;3 \r\n#http://no/\r\nb.example/ä\r\n"
    #expect(
      try made(Array(file.utf8)).lines
        == [
          #"{"task":"http","id":"http://a.example/?x=1,2;3","args":{"url":"http://a.example/?x=1,2;3"}}"#,
          #"{"task":"http","id":"http://b.example/ä","args":{"url":"http://b.example/ä"}}"#,
        ])
  }

  @Test(
    "a line that is clearly a host gets an http:// prefix",
    arguments: [
      "example.com", "example.com/a?b", "localhost/x", "localhost:8080", "shop:81/a", "10.0.0.1", "[::1]:80/a",
      "münchen.de",
      "a.b.c.museum:80", "a.example/?to=http://b/", "example.com.", "x.xn--p1ai",
    ])
  func hosts(_ line: String) { #expect(URLLine(Array(line.utf8)[...]) == .url(Array("http://\(line)".utf8))) }

  @Test(
    "a line that is not a valid URL is rejected",
    arguments: [
      "hello", "12.50", "a,b", "ftp://a/", "http://", "http:///x", "http:/a.example", "http://a.example,Ann",
      "ann@b.example",
      "mailto:a@b.example", "1.2.3", "v1.2", "http://a b/", "a..b", "x:", "C:\\a",
    ])
  func others(_ line: String) {
    guard case .invalid = URLLine(Array(line.utf8)[...]) else {
      Issue.record("\(line) was taken")
      return
    }
    let message = refusal { () throws(TableError) in _ = try made(Array("http://a/\n\(line)\n".utf8)) }
    #expect(message.hasPrefix("line 2: "), "\(message)")
  }

  @Test("a password in a URL appears neither in the generated task ID nor in errors")
  func passwords() throws {
    let url = "http://ann:S3CRET@a.example/x@y"
    let task = #"{"task":"http","id":"http://a.example/x@y","args":{"url":"\#(url)"}}"#
    #expect(try made(Array("\(url)\n".utf8)).lines == [task])
    let template = #"{"task":"http","args":{"url":"{{url}}"}}"#
    let row = try #require(try made(Array("url,n\n\(url),1\n".utf8), template, as: "a.csv").lines.first)
    #expect(row.contains(#""id":"http://a.example/x@y""#) && row.contains(#""url":"\#(url)""#), "\(row)")
    // An ID that the user specified is left unchanged.
    let own = #"{"task":"http","id":"{{url}}","args":{"url":"{{url}}"}}"#
    #expect(try made(Array("\(url)\n".utf8), own).lines.first?.contains(#""id":"\#(url)""#) == true)
    for line in ["ftp://ann:S3CRET@a.example/", "ann:S3CRET@a.example", "http://ann:S3CRET@a b/"] {
      let message = refusal { () throws(TableError) in _ = try made(Array("http://a/\n\(line)\n".utf8)) }
      #expect(message.hasPrefix("line 2: ") && !message.contains("S3CRET"), "\(message)")
    }
  }

  @Test("a URL list is recognized even after a spreadsheet program has saved it")
  func saved() throws {
    let urls = ["http://a.example/1", "http://b.example/x,y"]
    for (text, name) in [
      ("http://a.example/1\nhttp://b.example/x,y", "urls"),
      ("URL\r\nhttp://a.example/1\r\n\"http://b.example/x,y\"\r\n", "a.csv"),
      ("http://a.example/1;;\r\nhttp://b.example/x,y;;\r\n;;\r\n", "a.csv"),
      ("\thttp://a.example/1\nhttp://b.example/x,y\t", "u.txt"),
    ] {
      #expect(
        try made(Array(text.utf8), as: name).lines
          == urls.map { #"{"task":"http","id":"\#($0)","args":{"url":"\#($0)"}}"# },
        "\(text)")
    }
    #expect(try made(utf16("http://a.example/1\r\nhttp://b.example/x,y\r\n")).lines.count == 2)
  }

  @Test("a template supplies the task's other fields, and needs no placeholder for the URL")
  func template() throws {
    let list = Array("http://a/\nb.example".utf8)
    #expect(
      try made(list, #"{"task":"http","args":{"method":"HEAD"},"attempts":3}"#).lines
        == ["http://a/", "http://b.example"].map {
          #"{"task":"http","attempts":3,"id":"\#($0)","args":{"url":"\#($0)","method":"HEAD"}}"#
        })
    #expect(
      try made(list, #"{"task":"echo","args":"{{url}}"}"#).lines[1] == #"{"task":"echo","args":"b.example"}"#)
  }

  @Test("{{1}} is the first cell if a line has several, and otherwise the URL")
  func firstCell() throws {
    let template = #"{"task":"echo","args":"{{1}}"}"#
    func first(_ text: String) throws(TableError) -> String? { try made(Array(text.utf8), template).lines.first }
    #expect(try first("http://a/,Ann\nhttp://b/,Bob\n") == #"{"task":"echo","args":"http://a/"}"#)
    #expect(try first("# hosts\na.example\nb.example\n") == #"{"task":"echo","args":"a.example"}"#)
  }

  @Test("a table whose URL column is ambiguous is refused with a flag that fits")
  func table() {
    let message = refusal { () throws(TableError) in _ = try made(Array("link,url\nhttp://b/,http://a/\n".utf8)) }
    #expect(message.contains("--url '{{link}}'"), "\(message)")
    #expect(message.contains("--format urls"))
    let word = refusal { () throws(TableError) in _ = try made(Array("hello\nworld\n".utf8)) }
    #expect(word.hasPrefix("'hello' is neither a URL"), "\(word)")
  }
}
