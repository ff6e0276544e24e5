import Clockwork
import JSON
import Loop
import Testing

@testable import Coordinator

@Suite("The dashboard's stream", .timeLimit(.minutes(2))) struct DashboardFeedTests {
  @Test("the first frame has the full state, and later frames have only changes")
  func frames() async throws {
    try await TestCoordinator.run { coordinator in
      coordinator.service.dashboardFeed.period = .milliseconds(5)
      let path = try await coordinator.submit(#"[{"task":"rare"},{"task":"rare"}]"#)
      let reader = try await FrameReader(coordinator)
      let first = try await reader.frame { _ in true }
      #expect(first["full"]?.bool == true && first["cluster"]?["name"]?.string == "c1")
      #expect(first["tasks"]?["total"]?.int == 2 && first["waiting"]?["task_type"]?.int == 2)
      #expect(first["rates"]?.elements?.count == 60 && first["batches"]?["count"]?.int == 1)
      let problem = try #require(first["problems"]?.elements?.first)
      #expect(problem["kind"]?.string == "task_type" && problem["type"]?.string == "rare")
      #expect(problem["tasks"]?.int == 2 && path.hasSuffix(problem["batch"]?.string ?? "?"))
      try coordinator.node("n1", types: ["rare"])
      let done = try await reader.frame { $0["batches"]?["rows"]?.elements?.first?["state"]?.string == "done" }
      #expect(done["full"] == nil && done["cluster"] == nil && done["rates"] == nil)
      _ = try await reader.frame { $0["problems"]?.elements?.isEmpty == true }
      let count = try reader.frames.count
      try await coordinator.until { (try? reader.frames.count) ?? 0 > count + 3 }
      #expect(try reader.frames.last?["tasks"] == nil)
      reader.close()
    }
  }

  @Test("a viewer that connects later gets the full state at once, and a purged batch is removed from the list")
  func viewers() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      let path = try await coordinator.submit(#"[{"task":"echo"}]"#)
      _ = try await coordinator.done(path)
      let early = try await FrameReader(coordinator)
      _ = try await early.frame { $0["full"]?.bool == true }
      let late = try await FrameReader(coordinator)
      let first = try await late.frame { _ in true }
      #expect(first["full"]?.bool == true && first["tasks"]?["ok"]?.int == 1)
      coordinator.service.dashboardFeed.period = .milliseconds(5)
      #expect(try await coordinator.send("DELETE", "\(path)?purge=true").status == 204)
      for reader in [early, late] {
        let change = try await reader.frame { $0["batches"]?["gone"] != nil }
        let gone = change["batches"]?["gone"]?.elements?.first?.string
        #expect(gone.map(path.hasSuffix) == true)
        reader.close()
      }
    }
  }

  @Test("a key at its limit is reported after ten seconds, and a lack of results after a minute")
  func lasting() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1") { $0.holdAtLimit(except: 0) }
      let task = #"{"task":"echo","key":"shop.example","limit":{"concurrency":1}}"#
      let path = try await coordinator.submit("[\(task),\(task),\(task)]")
      _ = try await coordinator.wait(for: path) { $0["running"]?.int == 1 }
      let service = coordinator.service
      let watch = Endpoints(of: service, memory: .max, directory: nil).problems
      let start = coordinator.loop.now
      func problems(after seconds: Int) throws -> [JSONValue] {
        watch.refresh(at: start + .seconds(seconds))
        return try JSONValue.parse(watch.summary.json).elements ?? []
      }
      for seconds in [0, 9] { #expect(try problems(after: seconds).isEmpty) }
      // The key's name is read from a task.
      try await coordinator.until { (try? problems(after: 12).first?["key"]) != nil }
      let limit = try #require(try problems(after: 12).first)
      #expect(limit["kind"]?.string == "limit" && limit["key"]?.string == "shop.example" && limit["tasks"]?.int == 2)
      #expect(limit["concurrency"]?.int == 1 && limit["ends_in_s"]?.isNull == true)
      #expect(try problems(after: 62).compactMap { $0["kind"]?.string } == ["silent", "limit"])
      #expect(limit["message"]?.string == "2 tasks at the limit of shop.example, 1 at once")
      #expect(try JSONValue.parse(watch.document)["problems"]?.elements?.map { $0["kind"]?.string } == ["silent"])
    }
  }
}
