import JSON
import Testing

@testable import Flow

private func value(_ template: String, page: String = "", vars: String = "{}") throws -> JSONValue? {
  let flow = #"{"vars":\#(vars),"steps":[{"get":"http://h/","as":"page"}],"return":\#(template)}"#
  let run = FlowRun(try plan(flow)) { _, _ in .body(page) }
  #expect(run.failure == nil)
  return run.value
}

private func refusal(_ step: String) -> FlowRefusal? {
  #expect(throws: FlowRefusal.self) { try plan(step: step) }
}

@Suite("Functions in a flow's placeholders")
struct FunctionTests {
  @Test("functions are applied from left to right, and only the number function returns a non-string value")
  func functions() throws {
    let page = #"{"price":" $1,234.50 ","name":"R&amp;B ","n":1.234,"a":[1]}"#
    for (template, filled) in [
      (#""{{page.json/price|number}}""#, "1234.5"), (#""{{page.json/price|number|trim}}""#, #""1234.5""#),
      (#""{{page.json/name|unescape|trim|url}}""#, #""R%26B""#), (#""{{page.json/name|trim|url}}""#, #""R%26amp%3BB""#),
      (#""<{{page.json/price|trim}}>""#, #""<$1,234.50>""#), (#""{{page.json/n|number}}""#, "1.234"),
      (#""{{page.json/n|trim|number}}""#, "1.234"), (#""{{page.json/a|base64}}""#, #""WzFd""#),
      (
        #""{{page.body|base64}}""#,
        #""eyJwcmljZSI6IiAkMSwyMzQuNTAgIiwibmFtZSI6IlImYW1wO0IgIiwibiI6MS4yMzQsImEiOlsxXX0=""#
      ),
    ] { #expect(try value(template, page: page)?.text == filled, "\(template)") }
  }

  @Test("functions also work in conditions and extractions")
  func sources() throws {
    let conditions = [
      #"{"from":"page.json/p|number","less_than":20}"#, #"{"from":"page.json|number","pointer":"/p","equals":19.9}"#,
    ]
    let step = #"{"assert":{"all":[\#(conditions.joined(separator: ","))]}}"#
    #expect(FlowRun(try plan(step: step)) { _, _ in .body(#"{"p":"19,90 €"}"#) }.failure == nil)
    let extract = #"{"extract":{"t":{"from":"page.body|unescape","regex":"value='(.+)'"}}}"#
    let run = FlowRun(try plan(step: extract, returning: #""{{t}}""#)) { _, _ in .body("value=&#39;a&amp;b&#39;") }
    #expect(run.value?.string == "a&b")
  }

  @Test("an unknown function is rejected at its step, and the closest name is suggested")
  func unknown() {
    let found = refusal(#"{"get":"http://h/?q={{word|ulr}}"}"#)
    #expect(found?.pointer == "/steps/1")
    #expect(
      found?.message
        == "/steps/1/get has '{{word|ulr}}', but there is no function 'ulr': did you mean url? "
        + "Functions: url, unescape, base64, trim, number, raw")
    #expect(
      refusal(#"{"assert":{"from":"page.json/p|numbr","less_than":2}}"#)?.message.contains("mean number?") == true)
    #expect(refusal(#"{"set":{"a":"{{page.body|upper}}"}}"#)?.message.contains("no function 'upper'") == true)
    #expect(
      refusal(#"{"set":{"a":"{{$guid}}"}}"#)?.message.hasSuffix("the built-in variables are $uuid and $now") == true)
  }

  @Test("an ambiguous number fails the flow at run time, and an invalid constant is rejected in advance")
  func ambiguous() throws {
    let run = FlowRun(try plan(step: #"{"set":{"p":"{{page.body|number}}"}}"#)) { _, _ in .body("1,234") }
    #expect(run.failure?.code == .assertion)
    #expect(
      run.failure?.message.hasPrefix("/steps/1 (set): {{page.body|number}}: '1,234' may be 1234 or 1.234") == true)
    #expect(refusal(#"{"set":{"p":"{{word|number}}"}}"#)?.message.contains("'hey' is not a number") == true)
  }

  @Test("a member whose name looks like a function chain takes precedence over the functions")
  func oldNames() throws {
    let vars = #"{"row":{"min|max":1,"link|url":"a b","link":"c d"}}"#
    #expect(
      try value(#"["{{row.min|max}}","{{row/link|url}}","{{row.link|url|trim}}"]"#, vars: vars)?.text
        == #"[1,"a b","c%20d"]"#)
    #expect(try value(#""{{page.json/a|b}}""#, page: #"{"a|b":2}"#)?.int == 2)
  }

  @Test("$now and $uuid are evaluated for each placeholder, and a variable keeps the value that it was given")
  func drawn() throws {
    let flow = #"""
      {"vars":{"id":"{{$uuid}}","key":"order-{{id}}"},"steps":[{"set":{"at":"{{$now}}"}},{"sleep_s":1.5},
      {"post":"http://h/","headers":{"Idempotency-Key":"{{id}}"},"json":["{{$uuid}}","{{$uuid}}"]}],
      "return":["{{id}}","{{key}}","{{at}}","{{$now}}"]}
      """#
    let run = FlowRun(try plan(flow))
    let values = run.value?.elements?.compactMap(\.string) ?? []
    try #require(values.count == 4)
    #expect(values[2...] == ["2026-01-02T03:04:05.678Z", "2026-01-02T03:04:07.178Z"])
    #expect(
      values[1] == "order-\(values[0])" && run.requests[0].arguments["headers"]?["Idempotency-Key"]?.string == values[0]
    )
    let drawn = (run.requests[0].arguments["json"]?.elements?.compactMap(\.string) ?? []) + [values[0]]
    #expect(Set(drawn).count == 3 && drawn.allSatisfy { $0.utf8.count == 36 })
    #expect(FlowRun(try plan(flow)).value == run.value, "the same seed and time, the same flow")
  }

  @Test("a generated value that fails to render in vars fails the flow at /vars")
  func drawnVariables() throws {
    let run = FlowRun(try plan(#"{"vars":{"n":"{{$now|number}}"},"steps":[{"get":"http://h/"}]}"#))
    #expect(run.failure?.pointer == "/vars" && run.requests.isEmpty)
  }
}

@Suite("Placeholders in URLs")
struct URLPlaceholderTests {
  private func url(_ template: String, _ value: String) throws -> String? {
    let q = JSONValue.string(value).text
    let known = FlowRun(try plan(#"{"vars":{"q":\#(q)},"steps":[{"get":"\#(template)"}]}"#))
    let later = FlowRun(
      try plan(#"{"steps":[{"get":"http://h/","as":"q"},{"get":"\#(template.replacing("{{q", with: "{{q.body"))"}]}"#)
    ) {
      _, _ in .body(value)
    }
    #expect(known.requests.last?.arguments["url"] == later.requests.last?.arguments["url"])
    return known.requests.last?.arguments["url"]?.string
  }

  @Test("a query parameter's value is percent-encoded, and an already encoded value is not encoded again")
  func query() throws {
    #expect(try url("http://h/find?q={{q}}&page=2", "R&B #1 50%") == "http://h/find?q=R%26B%20%231%2050%25&page=2")
    #expect(try url("http://h/?q={{q}}", "R%26B+x") == "http://h/?q=R%26B+x")
    #expect(try url("http://h/?q={{q|url}}", "R%26B+x") == "http://h/?q=R%2526B%2Bx")
    #expect(try url("http://h/?q={{q|base64}}", "~~~?") == "http://h/?q=fn5%2BPw%3D%3D")
    #expect(try url("http://h/?q={{q}}", "select a\n from b") == "http://h/?q=select%20a%0A%20from%20b")
    #expect(try url("http://h/?limit={{q}}", "(10,0)") == "http://h/?limit=(10,0)")
  }

  @Test("a placeholder outside a query value is inserted without encoding")
  func elsewhere() throws {
    #expect(try url("http://h/{{q}}", "a/b?c=d&e") == "http://h/a/b?c=d&e")
    #expect(try url("http://h/?{{q}}", "a=1&b=2") == "http://h/?a=1&b=2")
    #expect(try url("http://h/?a=1{{q}}", "&b=2") == "http://h/?a=1&b=2")
    #expect(try url("http://h/{{q|url}}/x", "Entity #7/8") == "http://h/Entity%20%237%2F8/x")
  }

  @Test("placeholders in a body or form field are not percent-encoded, even if the text looks like a URL")
  func others() throws {
    let flow = #"{"vars":{"q":"a&b"},"steps":[{"post":"http://h/","body":"http://h/?q={{q}}","form":{"q":"{{q}}"}}]}"#
    let arguments = FlowRun(try plan(flow)).requests[0].arguments
    #expect(arguments["body"]?.string == "http://h/?q=a&b" && arguments["form"]?["q"]?.string == "a&b")
  }
}
