import JSON
import Messages
import Testing

@testable import Tables

@Suite("Invalid lines") struct InvalidLineTests {
  private func error(_ text: String, _ order: TaskMaker.Options = order(), as name: String = "f") throws -> TableError {
    try #require(#expect(throws: TableError.self) { try tasks(text, order, as: name) })
  }

  @Test("all invalid lines are counted, and the first 20 are listed")
  func together() throws {
    let error = try error((1...100).map { $0 % 4 == 0 ? "not known" : "http://a/\($0)" }.joined(separator: "\n"))
    let report = error.invalidLines.report.split(separator: "\n")
    #expect(error.code == .invalidLines && report.count == 22)
    #expect(report[0] == "25 invalid lines:" && report[20].hasPrefix("  line 80: 'not") && report[21] == "  and 5 more")
  }

  @Test("invalid lines of every kind are found in one pass, even if a fatal error follows them")
  func kinds() throws {
    let rows = "url,n\nhttp://a/,1\n,2\nftp://a/,3\nhttp://a/,x\nhttp://a/,1,2\n\"a\"b\"c\",1\nhttp://a/,\"1\n"
    let error = try error(rows, order(#"{"task":"http","args":{"url":"{{url}}","json":"{{n|number}}"}}"#))
    #expect(error.invalidLines.firstMessages.map { $0.prefix(6) } == (3...7).map { "line \($0)" })
    #expect(
      error.invalidLines.firstMessages.first == "line 3: the URL is empty"
        && error.text.hasPrefix("line 8: a quoted cell"))
  }

  @Test("invalid lines at the top of a list are not mistaken for headings")
  func top() throws { #expect(try error("n/a\n-\nhttp://a/\n").invalidLines.count == 2) }

  @Test("an invalid row of a JSON array is identified by its line and row number")
  func jsonList() throws {
    let error = try error("[\n{\"p\":1},\n\n{\"p\":\"x\"}]", order(#"{"task":"echo","args":"{{p|number}}"}"#))
    #expect(error.text.hasPrefix("line 4 (row 2), column 'p'"))
  }

  @Test(
    "a line whose data refers to a secret is invalid",
    arguments: [
      "a,b,c\n1,2,{{$secret.K}}\n", "a,b\n{{$sec,ret.K}}\n", "a,b\n1,&#123;&#123;$secret.K}}\n",
      #"{"a":"\u007b{$secret.K}}","b":""}"#,
    ])
  func secrets(_ text: String) throws {
    let template = #"{"task":"echo","id":"{{a}}{{b}}","args":["{{$secret.OWN}}","{{a}}{{b|unescape}}"]}"#
    #expect(try error(text, order(template)).text.hasSuffix(SecretPlaceholder.rejectionMessage))
    let skipped = try tasks(
      text,
      order(template) {
        $0.skipsInvalid = true
        $0.keepsColumns = true
      })
    #expect(skipped[0]["task"]?.string == "fail" && !skipped[0].text.contains("{{$secret."))
    #expect(try error("http://a/\nhttp://a/{{$secret.K}}\n").text.hasPrefix("line 2"))
  }

  @Test("a skipped invalid line becomes a failing task at the same index, without defaults or overrides")
  func skipped() throws {
    let order = order {
      $0.skipsInvalid = true
      $0.keepsColumns = true
      $0.overrides = json(#"{"attempts":3}"#)
    }
    let made = try tasks("url,n\nhttp://a/,1\nftp://u:pw@b,2\nhttp://c/,3\n", order)
    #expect(urls(made) == ["http://a/", nil, "http://c/"])
    #expect(made[1]["id"]?.string == "ftp://b" && made[1]["meta"] == json(#"{"url":"ftp://u:pw@b","n":"2"}"#))
    #expect(made[1]["attempts"]?.int == 1 && made[1]["key"]?.string == "invalid")
    #expect(made[1]["args"]?["code"]?.string == "bad_arguments")
    #expect(made[1]["args"]?["message"]?.string?.hasPrefix("line 3: 'ftp://***@b' is not a valid URL") == true)
  }

  @Test("invalid lines of a task file are skipped too, even the first line")
  func taskFile() throws {
    let text = """
      {"task":
      {"task":"echo"}
      {"task":"http","id":"x","args":{"url":""}}
      {"task":"echo","atempts":2}
      7
      """
    let made = try tasks(text, order { $0.skipsInvalid = true })
    #expect(
      made.map { $0["task"]?.string } == ["fail", "echo", "fail", "fail", "fail"] && made[2]["id"]?.string == "x")
    #expect(try error(text, order { $0.defaults = json(#"{"attempts":2}"#) }).invalidLines.count == 4)
  }
}
