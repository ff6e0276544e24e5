import JSON
import Testing

@testable import Flow

@Suite("for_each with at_once")
struct ConcurrentRoundTests {
  private static func loop(_ steps: String, over list: String = "[1,2,3,4,5]", atOnce: Int = 3) -> String {
    #"{"for_each":\#(list),"as":"i","at_once":\#(atOnce),"do":[\#(steps)]}"#
  }

  @Test("iterations collect values in list order, whichever finishes first, and have their own variables")
  func order() throws {
    let steps =
      #"{"get":"http://h/{{i}}","as":"item"},{"set":{"own":["{{n}}"]}},{"collect":{"own":"{{item.body}}"}},"#
      + #"{"if":{"from":"i","not_equals":2},"do":[{"collect":{"all":"{{own}}"}}]}"#
    let flow = try plan(
      step: #"{"collect":{"all":0}},"# + Self.loop(steps) + #",{"get":"http://h/9"}"#, returning: #""{{all}}""#)
    let run = FlowRun(flow) { request, _ in .body(String(request.arguments["url"]?.string?.suffix(1) ?? "")) }
    #expect(run.urls.map { $0.suffix(1) } == ["/", "3", "2", "1", "5", "4", "9"])
    #expect(run.value?.text == #"[0,[7,"1"],[7,"3"],[7,"4"],[7,"5"]]"#)
  }

  @Test("an empty list has no iterations, and each iteration generates its own $uuid")
  func drawn() throws {
    let step = #"{"collect":{"ids":"{{$uuid}}"}}"#
    #expect(FlowRun(try plan(step: Self.loop(step, over: "[]"), returning: #""{{ids}}""#)).value?.text == "[]")
    let ids = FlowRun(try plan(step: Self.loop(step), returning: #""{{ids}}""#)).value?.elements?.map(\.text)
    #expect(Set(ids ?? []).count == 5)
  }

  @Test(
    "the first failure ends the loop, names its step, and counts other iterations' effects", arguments: [true, false])
  func failure(othersPost: Bool) throws {
    let other = othersPost ? "post" : "get"
    let step = #"{"if":{"from":"i","equals":3},"do":[{"get":"http://h/bad"}],"else":[{"\#(other)":"http://h/"}]}"#
    let run = FlowRun(try plan(step: Self.loop(step))) { _, number in
      number == 1 ? .failure(FlowFailure(.connect, "refused")) : .body("")
    }
    #expect(run.requests.count == 4)
    #expect(run.failure?.message == "/steps/1/do/0/do/0 (get): refused" && run.failure?.pointer == "/steps/1/do/0/do/0")
    #expect(run.failure?.mayHaveTakenEffect == othersPost)
  }

  @Test("the total size of the values that all iterations collect is limited")
  func bounded() throws {
    let body = String(repeating: "x", count: 1 << 20)
    let step = Self.loop(#"{"collect":{"all":"{{text}}"}}"#, over: "\(Array(1...20))")
    let run = FlowRun(try plan(step: #"{"set":{"text":"{{page.body}}"}},"# + step)) { _, _ in .body(body) }
    #expect(run.failure?.code == .tooLarge && run.failure?.pointer == "/steps/2")
  }

  @Test(
    "steps that concurrent iterations do not support are rejected",
    arguments: [
      (loop(#"{"set":{"n":1}}"#), "sets 'n', which concurrent rounds share"),
      (loop(#"{"set":{"x":1}}"#) + #",{"set":{"y":"{{x}}"}}"#, "names 'x', which is not defined here"),
      (loop(loop(#"{"sleep_s":1}"#)), "inside another for_each"),
      (loop(#"{"wait_until":"2027-01-31T12:00:00Z"}"#), "put it before the loop"),
      (loop(#"{"sleep_s":1}"#, atOnce: 65), "from 1 to 64"), (loop(#"{"sleep_s":1}"#, atOnce: 0), "from 1 to 64"),
    ])
  func refused(steps: String, message: String) {
    let refusal = #expect(throws: FlowRefusal.self) { try plan(step: steps) }
    #expect(refusal?.message.contains(message) == true, "\(refusal?.message ?? "")")
  }
}
