import Batch
import JSON
import Testing

@testable import Flow

private func effect(
  _ steps: String, failing number: Int, _ response: FlowRun.Response
) throws -> Bool? {
  let run = FlowRun(try plan(#"{"steps":[\#(steps)]}"#)) { _, index in index == number ? response : .body("{}") }
  return run.failure?.mayHaveTakenEffect
}

@Suite("Possible side effects of a failed flow")
struct LedgerTests {
  private let get = #"{"get":"http://h/"}"#
  private let post = #"{"post":"http://h/"}"#
  private let refused = FlowRun.Response.failure(FlowFailure(.connect, "no"))
  private let broken = FlowRun.Response.failure(FlowFailure(.timeout, "no", mayHaveTakenEffect: true))

  @Test("a flow that has sent only safe requests fails without side effects")
  func safe() throws {
    #expect(try effect("\(get),\(get),\(post)", failing: 1, broken) == false)
    #expect(try effect(#"{"head":"http://h/"}"#, failing: 0, broken) == false)
    #expect(try effect("\(get)", failing: 0, .outOfTime) == false)
  }

  @Test("an unsafe request counts as a side effect once the server may have processed it")
  func unsafe() throws {
    #expect(try effect("\(get),\(post)", failing: 1, refused) == false)
    #expect(try effect("\(get),\(post)", failing: 1, broken) == true)
    #expect(try effect("\(get),\(post)", failing: 1, .outOfTime) == true)
    #expect(try effect("\(post),\(get)", failing: 1, refused) == true)
    for verb in ["put", "patch", "delete"] {
      #expect(try effect(#"{"\#(verb)":"http://h/"},\#(get)"#, failing: 1, refused) == true)
    }
    let failing = #"{"assert":{"from":"p.status","equals":0}}"#
    #expect(try effect(#"{"post":"http://h/","as":"p"},\#(failing)"#, failing: 9, refused) == true)
    #expect(try effect(#"{"get":"http://h/","as":"p"},\#(failing)"#, failing: 9, refused) == false)
  }

  @Test("a flow's failure takes its code, message and retryability from the failed request")
  func failure() throws {
    let failed = FlowFailure(.httpStatus, "h answered 503", isRetryable: true, mayHaveTakenEffect: true)
    let failure = FlowRun(try plan(#"{"steps":[\#(get)]}"#)) { _, _ in .failure(failed) }.failure
    #expect(failure?.code == .httpStatus)
    #expect(failure?.message == "/steps/0 (get): h answered 503")
    #expect(failure?.isRetryable == true)
  }

  @Test("a flow's plan and the scheduler agree on whether the flow is repeatable")
  func repeatable() throws {
    let polled = { (verb: String) in
      #"{"poll":{"\#(verb)":"http://h/","as":"i"},"until":{"from":"i.status","equals":200}}"#
    }
    let requests = ["get", "head", "put", "delete", "post", "patch"]
    let steps =
      requests.map { #"{"\#($0)":"http://h/"}"# } + requests.map(polled)
      + [#"{"sleep_s":1}"#, #"{"set":{"post":1}}"#, #"{"set":{"a":1}},\#(polled("get")),\#(post)"#]
      + requests.flatMap { verb in
        let request = #"{"\#(verb)":"http://h/","as":"i"}"#
        return [
          #"{"for_each":[1],"as":"x","do":[{"repeat":[\#(request)],"until":{"from":"x","exists":true}}]}"#,
          #"{"set":{"a":1}},{"if":{"from":"a","equals":1},"do":[{"collect":{"b":1}}],"else":[\#(request)]}"#,
        ]
      }
    for step in steps {
      let arguments = try JSONValue.parse(#"{"steps":[\#(step)]}"#)
      let here = try FlowPlan(arguments, rules: rules).isRepeatable
      #expect(here == TaskSpec.isRepeatable(type: "flow", args: arguments), "\(step)")
      #expect(here == !(step.contains(#""post":"h"#) || step.contains(#""patch":"h"#)), "\(step)")
    }
  }

  @Test("a step's repeatable overrides its method, for the plan and the scheduler", arguments: ["get", "put", "post"])
  func declared(verb: String) throws {
    for declared in ["true", "false", "null"] {
      let request = #"{"\#(verb)":"http://h/","as":"i","repeatable":\#(declared)}"#
      let polled = #"{"poll":\#(request),"until":{"from":"i.status","equals":200}}"#
      for step in [request, polled, #"{"for_each":[1],"as":"x","at_once":2,"do":[\#(request)]}"#] {
        let arguments = try JSONValue.parse(#"{"steps":[\#(step)]}"#)
        let expected = Bool(declared) ?? (verb != "post")
        #expect(try FlowPlan(arguments, rules: rules).isRepeatable == expected, "\(step)")
        #expect(TaskSpec.isRepeatable(type: "flow", args: arguments) == expected, "\(step)")
      }
    }
    let invalid = try JSONValue.parse(#"{"steps":[{"\#(verb)":"http://h/","repeatable":"yes"}]}"#)
    #expect(throws: FlowRefusal.self) { try FlowPlan(invalid, rules: rules) }
  }
}
