import JSON
import Testing

@testable import Flow

@Suite("The add and again steps")
struct AdditionTests {
  private static func children(_ step: String, body: String = "a&b") throws -> [FlowChild] {
    let run = FlowRun(try plan(step: step)) { _, _ in .body(body) }
    #expect(run.failure == nil)
    return run.children
  }

  @Test("the add step renders the task's placeholders, and percent-encodes a query value in its URL")
  func add() throws {
    let task = #"{"task":"http","id":"n{{n}}","args":{"url":"http://h/?q={{page.body}}","body":"?q={{page.body}}"}}"#
    let child = try #require(try Self.children(#"{"add":\#(task),"once":"{{word}}-{{n}}"}"#).first)
    #expect(child.task.text == #"{"task":"http","id":"n7","args":{"url":"http://h/?q=a%26b","body":"?q=a&b"}}"#)
    #expect(child.deduplicationKey == "hey-7" && !child.isAgain)
  }

  @Test("the again step includes only the vars that change")
  func again() throws {
    let child = try #require(try Self.children(#"{"again":{"word":["{{n}}"]}}"#).first)
    #expect(child.task.text == #"{"args":{"vars":{"word":[7]}}}"# && child.isAgain && child.deduplicationKey == nil)
  }

  @Test(
    "an added flow keeps its own placeholders, and treats braces from a response as literal text",
    arguments: ["{{secret}}", #"\{{secret}}"#, "{{{secret}}}", "{{{{secret}}", "secret}}{", "{{\u{301}"])
  func addedFlow(body: String) throws {
    let variables = #"{"secret":"s3cret","a":"{{page.body}}{{page.body}}"}"#
    let step = #"{"add":{"task":"flow","args":{"vars":\#(variables),"steps":[{"sleep_s":0}],"return":"{{a}}"}}}"#
    let arguments = try #require(try Self.children(step, body: body).first?.task["args"])
    #expect(FlowRun(try plan(arguments.text)).value?.string == body + body)
    let again = try #require(try Self.children(#"{"again":{"word":"{{page.body}}"}}"#, body: body).first)
    let word = try #require(again.task.at(pointer: "/args/vars"))
    #expect(FlowRun(try plan(#"{"vars":\#(word),"steps":[{"sleep_s":0}],"return":"{{word}}"}"#)).value?.string == body)
  }

  @Test(
    "an invalid add or again step is rejected before the first request",
    arguments: [
      (#"{"again":{"wrod":1}}"#, "/steps/1/again/wrod is not one of the flow's vars; they are n, word"),
      (#"{"again":"{{page.json}}"}"#, "must be an object"), (#"{"add":"{{page.json}}"}"#, "must be an object"),
      (#"{"add":{"task":"{{word}}"}}"#, "needs task"), (#"{"add":{"task":"echo"},"once":1}"#, "must be a string"),
      (#"{"add":{"task":"flow","args":"{{page.json}}"}}"#, "must be an object"),
      (#"{"add":{"task":"flow","args":{"steps":[{"get":"{{word}}"}]}}}"#, "args/steps/0/get names 'word'"),
    ])
  func refused(step: String, message: String) {
    let refusal = #expect(throws: FlowRefusal.self) { try plan(step: step) }
    #expect(refusal?.message.contains(message) == true, "\(refusal?.message ?? "")")
  }
}
