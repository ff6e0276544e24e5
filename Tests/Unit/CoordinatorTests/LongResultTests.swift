import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator

/// Tests result values of megabytes, which are read, written and served off the event loop or in chunks.
@Suite(.timeLimit(.minutes(2))) struct LongResultTests {
  private static let valueBytes = 3 << 19

  /// A fake node script that gives the shard's second task a long value.
  private static func behave(_ shard: FakeShard) {
    for (position, task) in shard.tasks.enumerated() {
      let index = task["index"]?.int ?? 0
      let value = position == 1 ? String(repeating: "ü\\n", count: valueBytes / 4) : "short \(index)"
      shard.write(#"{"index":\#(index),"status":"ok","value":"\#(value)","started_ms":0.1,"duration_ms":1.5}"#)
    }
    shard.end()
  }

  @Test("a long value is served in order in every format, with its task's ID", arguments: ["", #","id":"mine""#])
  func forms(name: String) async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1", Self.behave)
      let task = #"{"task":"echo"\#(name)}"#
      let path = try await coordinator.submit("[\(task),\(task),\(task)]")
      #expect(try await coordinator.done(path)["ok"]?.int == 3)
      let lines = try await coordinator.get("\(path)/results").lines
      #expect(lines.compactMap { $0["seq"]?.int } == [1, 2, 3] && lines.compactMap { $0["index"]?.int } == [0, 1, 2])
      #expect(lines.allSatisfy { $0["id"]?.string == (name.isEmpty ? nil : "mine") })
      #expect(lines[1]["value"]?.bytes.count == Self.valueBytes + 2 && lines[2]["value"]?.string == "short 2")
      #expect(try await coordinator.get("\(path)/results?status=ok").lines.count == 3)
      let rows = try await coordinator.get("\(path)/results?format=csv").text
      #expect(rows.hasPrefix("seq,") && rows.utf8.count > Self.valueBytes / 4 * 3)
      let shown = try await coordinator.get("\(path)/tasks/1").json
      #expect(shown["state"]?.string == "ok" && shown["result"] == lines[1])
      #expect(try await coordinator.get("\(path)/summary").json["counts"]?["ok"]?.int == 3)
    }
  }

  @Test("a document with a huge field name or oversized defaults is rejected with a short error")
  func longWords() async throws {
    let long = String(repeating: "ö", count: 1 << 20)
    try await TestCoordinator.run { coordinator in
      for (body, status, pointer) in [
        (#"{"\#(long)":1,"tasks":[]}"#, 400, "/öö"), (#"{"tasks":[{"task":"echo","\#(long)":1}]}"#, 413, "/tasks/0"),
        (#"{"tasks":[{"task":"echo"}],"defaults":{"args":"\#(long)"}}"#, 413, "/defaults"),
        (#"{"tasks":[{"task":"echo","\#(long.prefix(200_000))":1}]}"#, 400, "/tasks/0/öö"),
      ] {
        let response = try await coordinator.send("POST", "/batches", body: body)
        #expect(response.status == status && response.body.count < 2_000, "\(response.text.prefix(300))")
        #expect(try response.json["pointer"]?.string?.hasPrefix(pointer) == true, "\(response.text.prefix(300))")
      }
    }
  }
}
