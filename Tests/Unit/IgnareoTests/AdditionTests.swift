import JSON
import Loop
import Messages
import Testing

@testable import Ignareo

@Suite("Tasks that add tasks", .timeLimit(.minutes(2)))
struct AdditionTests {
  private struct Decoded: Sendable { let number: Int }

  private static let query = "&batch=b&coordinator=c&epoch=1&term=1"

  private static let types: TaskTypes = {
    var types = TaskTypes.builtIn
    types.register("parent", repeatable: true, summary: "adds its arguments") { (texts: [String], context) in
      for text in texts { try await context.spawn { try $0.add("echo", text, once: text) }.value }
      if texts.contains("fail") { throw TaskFailure(.assertion, "it fails") }
      return texts.count
    }
    types.register("large", repeatable: true, summary: "adds large tasks") { (count: Int, context) in
      let task = try NewTask("echo", String(repeating: "x", count: 1_000_000))
      for _ in 0..<count { try context.add(task) }
      return count
    }
    types.register("context", repeatable: true, summary: "reads the context") { (number: Int, context) in
      context.batchContext?.decoded { Decoded(number: ($0.int ?? 0) + number) }.number
    }
    return types
  }()

  private func ended(_ node: NodeBench, _ lines: [String], query: String = query) async throws -> Shard {
    let shard = Shard(node, lines, query: query)
    try await eventually(node.loop, "the end") { shard.end != nil }
    return shard
  }

  private func arguments(_ line: JSONValue?) -> [String]? {
    line?["add"].flatMap(TaskAdditions.init(json:))?.children.compactMap { $0.json["args"]?.string }
  }

  @Test("only the result line of a successful attempt has additions, and they are deduplicated by key")
  func results() async throws {
    try await withNode(types: Self.types) { node async throws in
      let shard = try await ended(
        node,
        [
          #"{"index":0,"task":"parent","args":["a","b","a"],"once":"x"}"#,
          #"{"index":1,"task":"parent","args":["a","fail"]}"#, #"{"index":2,"task":"parent","args":[]}"#,
        ])
      #expect(arguments(shard[0]) == ["a", "b"])
      #expect(shard[1]?["status"]?.string == "error" && shard[1]?["add"] == nil)
      #expect(shard[2]?["status"]?.string == "ok" && shard[2]?["add"] == nil)
    }
  }

  @Test("a task that has no batch for its children fails")
  func withoutBatch() async throws {
    try await withNode(types: Self.types) { node async throws in
      let flow = #"{"index":1,"task":"flow","args":{"steps":[{"sleep_s":600},{"again":{}}]}}"#
      let lines = [#"{"index":0,"task":"parent","args":["a"]}"#, flow]
      let shard = try await ended(node, lines, query: "&coordinator=c&epoch=1&term=1")
      for index in 0...1 {
        #expect(shard[index]?.at(pointer: "/error/message")?.string?.contains("needs a batch") == true)
        #expect(shard[index]?.at(pointer: "/error/effect")?.bool == (index == 0))
      }
    }
  }

  @Test("large additions arrive intact, and oversized additions fail their task")
  func large() async throws {
    try await withNode(types: Self.types) { node async throws in
      let shard = try await ended(
        node, [#"{"index":0,"task":"large","args":1}"#, #"{"index":1,"task":"large","args":34}"#])
      #expect(arguments(shard[0])?.map(\.utf8.count) == [1_000_000])
      #expect(shard[1]?.at(pointer: "/error/code")?.string == "too_large")
    }
  }

  @Test("a batch context is decoded once for all shards that carry it, whether it precedes or follows the secrets")
  func context() async throws {
    try await withNode(types: Self.types) { node async throws in
      let secrets = #"{"secrets":{"A":"s3cret"}}"#
      let context = #"{"context":10}"#
      func value(_ head: [String], _ number: Int) async throws -> String? {
        try await ended(node, head + [#"{"index":0,"task":"context","args":\#(number)}"#])[0]?["value"]?.text
      }
      #expect(try await value([secrets, context], 1) == "11")
      #expect(try await value([context, secrets], 2) == "11")
      #expect(try await value([#"{"context":20}"#], 3) == "23")
      #expect(try await value([], 4) == "null")
    }
  }

  @Test("children take precedence over skipped keys, and the count of both is bounded")
  func counts() throws {
    let buffer = AdditionBuffer()
    for hash: UInt64 in [1, 2, 2, 3] { buffer.skip(OnceKey(hash: hash), reason: "robots") }
    #expect(buffer.additions?.count == 3)
    let child = ChildTask(.task(.null))
    for _ in 1..<TaskAdditions.maxCount { try buffer.add(child) }
    #expect(buffer.additions?.skipped.map(\.keys.count) == [1])
    try buffer.add(child)
    #expect(throws: TaskFailure.tooManyAdditions) { try buffer.add(child) }
  }

  @Test("a new task has the fields of a submitted one")
  func fields() throws {
    var task = try NewTask("echo", [1])
    task.id = "a"
    task.meta = AnyJSON(.int(1))
    task.key = "k"
    task.nodeTags = ["zone": "eu"]
    task.attempts = 2
    task.isRepeatable = false
    task.priority = -1
    task.timeout = .seconds(3)
    task.delay = .milliseconds(500)
    let checked = try CheckedTask(task.json, types: .builtIn)
    #expect(checked.name == "a" && checked.meta?.int == 1 && checked.key == "k" && checked.attempts == 2)
    #expect(!checked.isRepeatable && checked.policy.priority == -1 && task.json["where"]?.text == #"{"zone":"eu"}"#)
    #expect(checked.timeout == .seconds(3) && checked.delay == .milliseconds(500))
  }
}
