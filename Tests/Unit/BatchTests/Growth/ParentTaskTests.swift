import JSON
import Messages
import Testing

@testable import Batch

@Suite struct ParentTaskTests {
  private static func child(_ source: (JSONValue) -> ChildTask.Source, _ text: String, of parent: String) throws
    -> String
  {
    let spec = try ParentTask(JSONValue.parse(parent)).spec(of: ChildTask(source(JSONValue.parse(text))))
    return String(decoding: spec.bytes, as: UTF8.self)
  }

  @Test("a patch is merged into the parent three levels deep, and parent-only fields are dropped")
  func again() throws {
    let parent = #"{"task":"t","once":"a","delay_s":5,"where":{"z":"eu"},"args":{"vars":{"a":{"x":1},"b":2},"c":3}}"#
    #expect(
      try Self.child(ChildTask.Source.parentPatch, #"{"id":"n","args":{"vars":{"a":{"y":2}},"c":null}}"#, of: parent)
        == #"{"task":"t","where":{"z":"eu"},"args":{"vars":{"a":{"y":2},"b":2},"c":null},"id":"n"}"#)
  }

  @Test(
    "null removes a member of the limit, whether or not the parent has one",
    arguments: [#","limit":{"auto":true,"rate_per_s":2}"#, ""])
  func nullInLimit(limit: String) throws {
    let parent = #"{"task":"t","key":"k"\#(limit)}"#
    let fixed = #"{"limit":{"auto":null,"rate_per_s":null,"concurrency":3}}"#
    #expect(
      try Self.child(ChildTask.Source.parentPatch, fixed, of: parent)
        == #"{"task":"t","key":"k","limit":{"concurrency":3}}"#)
    let none = #"{"limit":{"auto":null,"rate_per_s":null}}"#
    #expect(try Self.child(ChildTask.Source.parentPatch, none, of: parent) == #"{"task":"t","key":"k"}"#)
  }

  @Test(
    "a new task inherits its parent's limit where that limit can apply",
    arguments: [
      (
        #"{"args":{"url":"http://b/"}}"#,
        #"{"task":"http","attempts":3,"timeout_s":9,"key":"@host","limit":{"rate_per_s":2},"args":{"url":"http://b/"}}"#
      ),
      (#"{"task":"echo"}"#, #"{"attempts":3,"task":"echo"}"#),
      (#"{"task":"echo","key":"k","attempts":1}"#, #"{"task":"echo","key":"k","attempts":1}"#),
    ])
  func new(task: String, expected: String) throws {
    let parent = """
      {"task":"http","id":"p","args":{"url":"http://a/","method":"POST"},"repeatable":true,"attempts":3,\
      "timeout_s":9,"key":"@host","limit":{"rate_per_s":2}}
      """
    #expect(try Self.child(ChildTask.Source.task, task, of: parent) == expected)
  }
}
