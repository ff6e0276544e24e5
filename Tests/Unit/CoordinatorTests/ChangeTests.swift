import HTTP
import JSON
import Testing

@testable import Coordinator

/// Tests changing the priority and limits of a running batch, and the statistics on why its tasks wait.
@Suite(.timeLimit(.minutes(2))) struct ChangeTests {
  private static let limited =
    #"{"tasks":[\#((0..<40).map { #"{"task":"echo","args":\#($0)}"# }.joined(separator: ","))],"#
    + #""defaults":{"key":"shop.example","limit":{"rate_per_s":0.01}}}"#

  private static func submit(_ coordinator: TestCoordinator) async throws -> String {
    let response = try await coordinator.send("POST", "/batches", body: limited)
    return try #require(response.headers["Location"])
  }

  @Test("a rate-limited task reports how many are ahead of it, and a changed limit applies and survives a restart")
  func limits() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try coordinator.node("n1")
        let path = try await Self.submit(coordinator)
        let batch = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 && $0["waiting_for"]?.string == "limit" }
        #expect(batch["waiting"]?.text == #"{"limit":39}"#, "\(batch)")
        let last = try #require(batch["last_in_line"]?.int)
        let task = try await coordinator.get("\(path)/tasks/\(last)").json
        #expect(task["limit"]?["key"]?.string == "shop.example" && task["limit"]?["ahead"]?.int == 38, "\(task)")
        #expect(task["limit"]?["rate_per_s"]?.double == 0.01 && task["limit"]?["eta_s"]?.double == 3_800, "\(task)")
        let slow = try await coordinator.send(
          "PATCH", path, body: #"{"priority":7,"limits":{"shop.example":{"rate_per_s":0.02}}}"#)
        #expect(try slow.json["priority"]?.int == 7, "\(slow.text)")
        return path
      },
      { coordinator, path in
        try coordinator.node("n1")
        let batch = try await coordinator.get(path).json
        #expect(batch["limits"]?.text == #"{"shop.example":{"rate_per_s":0.02}}"# && batch["priority"]?.int == 7)
        let response = try await coordinator.send("PATCH", path, body: #"{"limits":{"shop.example":null}}"#)
        #expect(response.status == 200, "\(response.text)")
        #expect(try await coordinator.done(path)["ok"]?.int == 40)
        return path
      })
  }

  @Test(
    "an invalid change is rejected with the reason",
    arguments: [
      ("{}", "priority"), (#"{"prio":1}"#, "/prio"), (#"{"priority":101}"#, "-100 to 100"),
      (#"{"limits":{"shop.example":{"rate":3}}}"#, "rate_per_s"), (#"{"limits":[]}"#, "shop.example"),
      (#"{"limits":{"shop.exmaple":{"concurrency":3}}}"#, "No task of the batch"), ("[1]", "an array"),
    ])
  func refused(_ body: String, _ cause: String) async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      let path = try await Self.submit(coordinator)
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 }
      let response = try await coordinator.send("PATCH", path, body: body)
      #expect(response.status == 400 && response.text.contains(cause), "\(response.text)")
    }
  }
}
