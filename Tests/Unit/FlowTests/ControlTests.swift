import Clockwork
import JSON
import Testing

@testable import Flow

@Suite struct ControlTests {
  private func run(
    _ steps: String, vars: String = "{}", returning value: String = "null", pages: [String: String] = [:]
  ) throws -> FlowRun {
    FlowRun(try plan(#"{"vars":\#(vars),"steps":[\#(steps)],"return":\#(value)}"#)) { request, _ in
      .body(pages[request.arguments["url"]?.string ?? ""] ?? "")
    }
  }

  private func refusal(_ steps: String) -> FlowRefusal? {
    do { _ = try plan(#"{"steps":[{"get":"http://h/","as":"page"},\#(steps)]}"#) } catch {
      return error as? FlowRefusal
    }
    return nil
  }

  @Test("an if step takes one branch and then continues with the next step", arguments: [1, 2], [false, true])
  func branches(number: Int, hasElse: Bool) throws {
    let other = hasElse ? #","else":[{"get":"http://h/no"}]"# : ""
    let run = try run(
      #"{"if":{"from":"n","equals":1},"do":[{"get":"http://h/yes"}]\#(other)},{"get":"http://h/end"}"#,
      vars: #"{"n":\#(number)}"#)
    let taken = number == 1 ? ["GET http://h/yes"] : hasElse ? ["GET http://h/no"] : []
    #expect(run.urls == taken + ["GET http://h/end"] && run.failure == nil)
  }

  @Test("an invalid value in a branch that a condition skips does not cause the flow to be rejected")
  func guarded() throws {
    let run = try run(#"{"if":{"from":"url","not_equals":""},"do":[{"get":"{{url}}"}]}"#, vars: #"{"url":""}"#)
    #expect(run.urls.isEmpty && run.failure == nil)
  }

  @Test("loops nest, collect keeps order and types, and a loop without iterations leaves an empty list")
  func nested() throws {
    let steps = #"""
      {"for_each":"{{rows}}","as":"row","do":[
        {"for_each":"{{row}}","as":"cell","do":[{"collect":{"cells":"{{cell}}","more":"x"}}]}]},
      {"for_each":[],"as":"none","do":[{"collect":{"nothing":1}}]}
      """#
    let run = try run(
      steps, vars: #"{"rows":[[1,"a"],[],[[]]],"more":[ ]}"#, returning: #"["{{cells}}","{{more}}","{{nothing}}"]"#)
    #expect(run.value?.text == #"[[1,"a",[]],["x","x","x"],[]]"#)
  }

  private static let paging = #"""
    {"repeat":[{"get":"http://h/{{next}}","as":"page"},{"set":{"next":"{{page.json/next}}"}},
      {"for_each":"{{page.json/items}}","as":"item","do":[{"collect":{"items":"{{item}}"}}]}],
     "until":{"from":"next","equals":null},"most":3}
    """#

  @Test("repeat fetches pages until there is no next page, even if that takes its last allowed iteration")
  func pages() throws {
    let pages = [
      "http://h/a": #"{"next":"b","items":[1,2]}"#, "http://h/b": #"{"next":"c","items":[]}"#,
      "http://h/c": #"{"next":null,"items":[3]}"#,
    ]
    let run = try run(Self.paging, vars: #"{"next":"a"}"#, returning: #""{{items}}""#, pages: pages)
    #expect(run.value?.text == "[1,2,3]" && run.urls.count == 3)
  }

  @Test("a cursor that cycles fails the flow at the iteration limit instead of ending the loop normally")
  func cycle() throws {
    let run = try run(Self.paging, vars: #"{"next":"a"}"#, pages: ["http://h/a": #"{"next":"a","items":[]}"#])
    #expect(run.urls.count == 3 && run.failure?.pointer == "/steps/0")
    #expect(run.failure?.message.contains("raise most") == true)
  }

  @Test("a loop without requests lets other tasks run")
  func yields() throws {
    let run = try run(
      #"{"repeat":[{"collect":{"all":1}}],"until":{"from":"n","equals":1},"most":30000}"#, vars: #"{"n":0}"#)
    #expect(run.failure?.code == .assertion && run.sleeps.count >= 2 && run.sleeps.allSatisfy { $0 == 0 })
  }

  @Test("a loop cannot nest a value to unlimited depth")
  func depth() throws {
    let steps = #"{"repeat":[{"set":{"a":[["{{a}}"]]}}],"until":{"from":"a","equals":0},"most":100000}"#
    #expect(try run(steps, vars: #"{"a":1}"#).failure?.code == .tooLarge)
  }

  @Test("a POST in a branch makes the flow non-repeatable, and a failure names the nested step")
  func nestedPost() throws {
    let steps = #"{"if":{"from":"n","equals":1},"do":[{"post":"http://h/"},{"assert":{"from":"n","equals":2}}]}"#
    #expect(try !plan(#"{"vars":{"n":1},"steps":[\#(steps)]}"#).isRepeatable)
    let failure = try run(steps, vars: #"{"n":1}"#).failure
    #expect(failure?.pointer == "/steps/0/do/1" && failure?.mayHaveTakenEffect == true)
  }

  @Test("the links step returns unique absolute URLs without fragments, and only those within the prefix")
  func links() throws {
    let page = #"""
      <base href="/docs/"><a href="a#top"></a><a href="../docs/a"></a><a href="HTTP://H:80"></a>
      <a href="?q=1&amp;r=2"></a>
      <a href="mailto:x@h"></a><a href="//other/"></a><!-- <a href="hidden"> --><a href="http://u:p@h/b"></a>
      """#
    let run = try run(
      #"{"get":"http://h/start","as":"page"},{"links":"page","within":"http://h/","as":"links"}"#,
      returning: #""{{links}}""#, pages: ["http://h/start": page])
    let expected = ["http://h/docs/a", "http://h/", "http://h/docs/?q=1&r=2", "http://h/b"]
    #expect(run.value?.elements?.compactMap(\.string) == expected)
  }

  @Test("extract takes the first match of a selector, or all matches of a selector or a regex")
  func extraction() throws {
    let steps = #"""
      {"get":"http://h/","as":"page"},{"extract":{
        "first":{"from":"page.body","css":"tbody td::text"},"cells":{"from":"page.body","css":"td::text","all":true},
        "none":{"from":"page.body","css":"a::attr(href)","all":true},
        "digits":{"from":"page.body","regex":"x([0-9])","all":true},"empty":{"from":"first","regex":"","all":true}}}
      """#
    let run = try run(
      steps, returning: #"["{{first}}","{{cells}}","{{none}}","{{digits}}","{{empty}}"]"#,
      pages: ["http://h/": "<table><tr><td>é<td>x1<td>x2"])
    #expect(run.value?.text == #"["é",["é","x1","x2"],[],["1","2"],["",""]]"#)
    let missing = try self.run(#"{"get":"http://h/","as":"page"},{"extract":{"t":{"from":"page.body","css":"h1"}}}"#)
    #expect(missing.failure?.message.contains("the selector for 't' finds nothing") == true)
  }

  @Test func aURLIsRelativeToItsResponse() throws {
    let get = #"{"get":"http://h/a/","as":"page"},{"extract":{"t":{"from":"page.body","css":"a::url(href)"}}}"#
    let run = try run(get, returning: #""{{t}}""#, pages: ["http://h/a/": "<base href=b/><a href=c>"])
    #expect(run.value?.string == "http://h/a/b/c")
  }

  @Test("consecutive extract steps parse a page once, so they need no pause for other tasks")
  func sharedParse() throws {
    let step = #",{"extract":{"t":{"from":"page.body","css":"h1::text"}}}"#
    let page = "<h1>a</h1><!--" + String(repeating: "x", count: FlowLimits.workBudget / 20) + "-->"
    let run = try run(
      #"{"get":"http://h/","as":"page"}"# + String(repeating: step, count: 12), returning: #""{{t}}""#,
      pages: ["http://h/": page])
    #expect(run.value?.string == "a" && run.sleeps.isEmpty)
  }

  @Test(
    "errors in blocks are found before the first request",
    arguments: [
      (#"{"if":{"from":"page.status","equals":1}}"#, "/steps/1 needs a condition for if"),
      (#"{"if":{"from":"page.status","equals":1},"do":[]}"#, "/steps/1/do must contain 1 to"),
      (#"{"for_each":[1],"as":"x","do":[{"get":"http://h/{{y}}"}]}"#, "/steps/1/do/0/get names 'y'"),
      (#"{"for_each":"rows","as":"x","do":[{"sleep_s":0}]}"#, "/steps/1/for_each must be a list"),
      (#"{"repeat":[{"sleep_s":0}],"until":{"from":"x","exists":true}}"#, "/steps/1/until/from names 'x'"),
      (#"{"repeat":[{"sleep_s":0}],"until":{},"most":0}"#, "/steps/1/most must be an integer"),
      (#"{"for_each":[1],"as":"x","do":[{"set":{"page":1}}]}"#, "/steps/1/do/0 uses 'page' for both"),
      (#"{"links":"{{page}}","as":"x"}"#, "/steps/1 needs the name of a response"),
      (#"{"set":{"v":""}},{"extract":{"t":{"from":"v","css":"a::url(b)"}}}"#, "/steps/2/extract/t/css has ::url()"),
      (#"{"extract":{"t":{"from":"page.body","css":"a["}}}"#, "/steps/1/extract/t/css is not a valid selector"),
      (#"{"extract":{"t":{"from":"page.json","pointer":"/a","all":true}}}"#, "/steps/1/extract/t/all must be"),
    ])
  func refused(step: String, message: String) {
    let refusal = refusal(step)
    #expect(refusal?.message.hasPrefix(message) == true, "\(String(describing: refusal))")
    #expect(refusal.map { $0.message.hasPrefix($0.pointer) } == true)
  }

  @Test("nesting and the number of steps are bounded across blocks")
  func bounds() {
    func nest(_ depth: Int, _ inner: String = #"{"sleep_s":0}"#) -> String {
      (0..<depth).reduce(inner) { inner, _ in #"{"for_each":[],"as":"x","do":[\#(inner)]}"# }
    }
    #expect(refusal(nest(FlowLimits.maxBlockDepth)) == nil && refusal(nest(FlowLimits.maxBlockDepth + 1)) != nil)
    let half = nest(1, Array(repeating: #"{"sleep_s":0}"#, count: FlowLimits.maxSteps / 2).joined(separator: ","))
    #expect(refusal(half) == nil && refusal("\(half),\(half)")?.pointer == "/steps/2/do")
  }
}
