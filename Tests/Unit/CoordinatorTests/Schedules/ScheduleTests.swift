import Batch
import Clockwork
import JSON
import Messages
import Testing

@testable import Coordinator

@Suite(.timeLimit(.minutes(2))) struct ScheduleTests {
  private static func body(_ batch: String, _ timing: String = #""every_s":60"#) -> String {
    #"{\#(timing),"batch":\#(batch)}"#
  }

  @Test("each tick runs once with its time, as an ordinary batch", arguments: [false, true])
  func runs(inMemory: Bool) async throws {
    try await TestCoordinator.run(inMemory: inMemory) { coordinator in
      let node = try coordinator.node("n1")
      let created = try await coordinator.define(at: "00:00:30")
      #expect(created["next_at"]?.string == "2100-01-01T00:01:00.000Z" && created["blocked_by"]?.isNull == true)
      for time in ["00:00:59", "00:01:00", "00:01:30", "00:07:10", "00:01:10", "00:07:20"] {
        try await coordinator.finishRuns(at: time)
      }
      #expect(node.arguments == ["2100-01-01T00:01:00.000Z", "2100-01-01T00:07:00.000Z"])
      #expect(try await coordinator.ticks() == ["00:07", "00:01"])
      let run = try await coordinator.get("/batches/\(coordinator.runs()[0])").json
      #expect(run["name"]?.string == "s" && run["schedule"]?.string == "s" && run["ok"]?.int == 1)
      #expect(run["tick"]?.string == "2100-01-01T00:07:00.000Z")
      _ = try await coordinator.done(coordinator.submit(#"[{"task":"echo","args":"{{$tick}}"}]"#))
      #expect(node.arguments.last == "{{$tick}}")
    }
  }

  @Test("many schedules and many tasks all start at their common tick") func many() async throws {
    try await TestCoordinator.run(inMemory: true) { coordinator in
      let tasks = Array(repeating: "{}", count: 4_500).joined(separator: ",")
      try await coordinator.define(Self.body(#"{"defaults":{"task":"echo"},"tasks":[\#(tasks)]}"#), at: "00:00:00")
      for number in 2...256 { try await coordinator.define(as: "s\(number)", at: "00:00:00") }
      try await coordinator.define(as: "more", at: "00:00:00", status: 409)
      try coordinator.node("n1", types: [])
      try await coordinator.advance(to: "00:01:00")
      #expect(coordinator.service.registry.running.map(\.total).sorted() == Array(repeating: 1, count: 255) + [4_500])
      #expect(try await coordinator.get("/schedules").json["schedules"]?.elements?.count == 256)
    }
  }

  @Test("an unfinished run blocks the next tick until it ends, unless overlap is allowed") func overlap() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1", types: [])
      try await coordinator.define(at: "00:00:00")
      try await coordinator.advance(to: "00:01:00")
      #expect(try await coordinator.scheduleWarnings() == [])
      try await coordinator.advance(to: "00:02:00")
      let first = try await coordinator.runs()[0]
      #expect(try await coordinator.blockedBy() == first)
      #expect(try await coordinator.scheduleWarnings().map { $0.contains("ignareo why \(first)") } == [true])
      try await coordinator.cancel(run: first)
      try await coordinator.advance(to: "00:02:30")
      let overlapping = Self.body(#"{"tasks":[{"task":"echo"}]}"#, #""every_s":60,"overlap":"allow""#)
      try await coordinator.define(overlapping, at: "00:02:40", status: 200)
      try await coordinator.advance(to: "00:03:00")
      #expect(try await coordinator.ticks() == ["00:03", "00:02", "00:01"])
    }
  }

  @Test("a missed tick names the run that still blocks the schedule") func missedBehindRun() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1", types: [])
      let hourly = Self.body(#"{"tasks":[{"task":"echo"}]}"#, #""every_s":3600,"catch_up_s":60"#)
      try await coordinator.define(hourly, at: "00:00:00")
      for time in ["01:00:00", "02:30:00"] { try await coordinator.advance(to: time) }
      let run = try await coordinator.runs()[0]
      #expect(try await coordinator.blockedBy() == run)
      let warnings = try await coordinator.scheduleWarnings()
      #expect(warnings.map { $0.contains("has missed") && $0.contains("ignareo why \(run)") } == [true])
    }
  }

  @Test("a run under a clock that was ahead hides no later run") func earlyRun() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1")
      try await coordinator.define(Self.body(#"{"tasks":[{"task":"echo","args":"{{$tick|url}}"}]}"#), at: "00:00:00")
      for time in ["09:00:00", "00:01:00", "00:02:00"] { try await coordinator.finishRuns(at: time) }
      #expect(try await coordinator.ticks() == ["00:02", "00:01", "09:00"])
      try await coordinator.finishRuns(at: "09:00:30")
      #expect(try await coordinator.ticks() == ["09:00", "00:02", "00:01"])
      #expect(node.arguments.first == "2100-01-01T09:00:00.000Z")
    }
  }

  @Test("an equal PUT keeps a due tick, and a change applies from the next one") func changes() async throws {
    try await TestCoordinator.run { coordinator in
      try await coordinator.define(at: "00:00:00")
      try await coordinator.define(at: "00:01:10", status: 200)
      #expect(try await coordinator.blockedBy() == "coordinator")
      let node = try coordinator.node("n1")
      try await coordinator.finishRuns(at: "00:01:20")
      // The change arrives before the tick of 00:02 has been noticed.
      try await coordinator.define(Self.body(#"{"tasks":[{"task":"echo","args":"new"}]}"#), at: "00:02:00", status: 200)
      for time in ["00:02:30", "00:03:00"] { try await coordinator.finishRuns(at: time) }
      #expect(node.arguments == ["2100-01-01T00:01:00.000Z", "2100-01-01T00:02:00.000Z", "new"])
      try await coordinator.until { coordinator.service.registry.definitions.count == 1 }
    }
  }

  @Test("a change keeps the pause, a resume starts no earlier tick, and a drop keeps the runs") func pause()
    async throws
  {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      try await coordinator.define(at: "00:00:00")
      #expect(
        try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":true}"#)["next_at"]?.isNull == true)
      let changed = try await coordinator.define(
        Self.body(#"{"tasks":[{"task":"echo"}]}"#), at: "00:00:10", status: 200)
      try await coordinator.advance(to: "00:01:10")
      #expect(try await coordinator.blockedBy() == "paused" && changed["paused"]?.bool == true)
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":false}"#)
      try await coordinator.advance(to: "00:01:20")
      // Resuming a schedule that is not paused loses no tick.
      try coordinator.setClock("00:02:05")
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":false}"#)
      try await coordinator.finishRuns(at: "00:02:10")
      #expect(try await coordinator.ticks() == ["00:02"])
      try await coordinator.expect(204, "DELETE", "/schedules/s")
      try await coordinator.expect(404, "GET", "/schedules/s")
      try await coordinator.until { coordinator.service.registry.definitions.isEmpty }
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.count == 1)
    }
  }

  @Test("a definition is in no list or count of batches, and cannot be changed by its ID") func definition()
    async throws
  {
    try await TestCoordinator.run { coordinator in
      try await coordinator.define(Self.body(#"{"tasks":[{"task":"echo","args":"private"}]}"#), at: "00:00:00")
      let service = coordinator.service
      let path = "/batches/\(try #require(service.registry.definitions.keys.first).text)"
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.isEmpty == true)
      #expect(
        service.registry.count == 0 && service.dispatcher.runningBatches == 0 && service.dispatcher.busyBatches == 0)
      for (method, route, body) in [
        ("DELETE", "", nil), ("PATCH", "", #"{"paused":true}"#), ("POST", "/close", nil), ("POST", "/retry", nil),
        ("POST", "/tasks", #"[{"task":"echo"}]"#), ("DELETE", "/tasks?index=0", nil), ("DELETE", "/tasks/0", nil),
      ] { try await coordinator.expect(409, method, path + route, body) }
      for route in ["/schedules", "/schedules/s", path, path + "/report"] {
        #expect(try await !coordinator.get(route).text.contains(#""private""#))
      }
    }
  }

  @Test("secrets are not in the definition, each PUT replaces all, and each run gets the current ones")
  func secrets() async throws {
    try await TestCoordinator.run { coordinator in
      let service = coordinator.service
      try coordinator.node("n1", types: [])
      func body(_ secrets: String) -> String {
        Self.body(#"{"secrets":\#(secrets),"tasks":[{"task":"echo"}]}"#, #""every_s":60,"overlap":"allow""#)
      }
      func secretsOfRun(at time: String) async throws -> String? {
        try await coordinator.advance(to: time)
        return try await service.secrets[#require(UUIDv7(coordinator.runs()[0]))]?.json.text
      }
      try await coordinator.define(body(#"{"A":"hunter2","B":"{{$tick}}"}"#), at: "00:00:00")
      let stored = try #require(service.schedules["s"]).batch
      #expect(!String(decoding: stored.manifest.bytes, as: UTF8.self).contains("hunter2"))
      #expect(try await secretsOfRun(at: "00:01:00") == #"{"A":"hunter2","B":"{{$tick}}"}"#)
      try await coordinator.define(body(#"{"A":"1","B":"2"}"#), at: "00:01:10", status: 200)
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"secrets":{"B":"3"}}"#)
      #expect(
        try await secretsOfRun(at: "00:02:00") == #"{"A":"1","B":"3"}"# && service.schedules["s"]?.batch === stored)
      try await coordinator.define(body("null"), at: "00:02:10", status: 200)
      #expect(try await secretsOfRun(at: "00:03:00") == nil && service.secrets[stored.id] == nil)
    }
  }

  @Test("a tick does not run again if its run was deleted, or lost in a failover") func keys() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1")
      try await coordinator.define(at: "00:00:00")
      try await coordinator.finishRuns(at: "00:01:00")
      try await coordinator.expect(204, "DELETE", "/batches/\(coordinator.runs()[0])?purge=true")
      let lost = ScopedKey("s\n2100-01-01T00:02:00.000Z", owner: nil)
      coordinator.service.keys.lost.insert(
        lost, record: UUIDv7(at: Timestamp(milliseconds: 1), random: 0, 0), lostAt: 0)
      for time in ["00:01:30", "00:02:00", "00:03:00"] { try await coordinator.finishRuns(at: time) }
      #expect(try await coordinator.ticks() == ["00:03"] && node.arguments.count == 2)
    }
  }

  @Test("a failed run and a missed tick are warnings until the next run") func warnings() async throws {
    try await TestCoordinator.run { coordinator in
      var fails = true
      try coordinator.node("n1") { shard in
        guard fails else { return shard.completeAll() }
        shard.begin()
        shard.fail(shard.tasks[0], #"{"code":"connect","message":"refused","retryable":false}"#)
        shard.end()
      }
      let hourly = Self.body(#"{"tasks":[{"task":"echo"}]}"#, #""cron":"0 * * * *","catch_up_s":60"#)
      try await coordinator.define(hourly, at: "00:30:00")
      try await coordinator.finishRuns(at: "01:00:00")
      try await coordinator.advance(to: "02:01:00")
      let warnings = try await coordinator.scheduleWarnings()
      #expect(warnings.count == 2 && warnings[0].contains("missed its run of 2100-01-01T02:00:00.000Z"), "\(warnings)")
      #expect(try await warnings.last?.contains("ignareo errors \(coordinator.runs()[0])") == true)
      fails = false
      try await coordinator.finishRuns(at: "03:00:00")
      #expect(try await coordinator.scheduleWarnings() == [])
    }
  }

  @Test("a run that the full storage refuses is a warning, and stays due") func full() async throws {
    try await TestCoordinator.run(journalBytes: 3 << 19) { coordinator in
      try coordinator.node("n1", types: [])
      let large = String(repeating: "x", count: 600_000)
      try await coordinator.define(
        Self.body(#"{"tasks":[{"task":"echo","args":"\#(large)"}]}"#, #""every_s":60,"overlap":"allow""#),
        at: "00:00:00")
      for time in ["00:01:00", "00:02:00"] { try await coordinator.advance(to: time) }
      #expect(try await coordinator.blockedBy() == "full" && coordinator.service.journal.byteCount < 3 << 19)
      #expect(try await coordinator.scheduleWarnings().first?.contains("--keep") == true)
      let first = try await coordinator.runs()[0]
      try await coordinator.cancel(run: first)
      try await coordinator.expect(204, "DELETE", "/batches/\(first)?purge=true")
      coordinator.service.schedules["s"]?.failure = nil
      try await coordinator.advance(to: "00:02:10")
      #expect(try await coordinator.ticks() == ["00:02"])
    }
  }

  @Test("an invalid schedule is refused with the member at fault, and changes nothing") func refusals() async throws {
    let tasks = #"{"tasks":[{"task":"echo"}]}"#
    let cases: [(body: String, pointer: String)] = [
      (#"{"batch":\#(tasks)}"#, ""), (Self.body(tasks, #""every_s":60,"cron":"* * * * *""#), ""),
      (Self.body(tasks, #""every_s":59"#), "/every_s"), (Self.body(tasks, #""cron":"0 0 30 2 *""#), "/cron"),
      (Self.body(tasks, #""every_s":60,"catch_up_s":86401"#), "/catch_up_s"),
      (Self.body(tasks, #""every_s":60,"overlap":true"#), "/overlap"), (Self.body(tasks, #""every":60"#), "/every"),
      (Self.body(tasks, #""every_s":60,"time_zone":"Europe/Berlin""#), "/time_zone"),
      (Self.body(tasks, #""cron":"* * * * *","time_zone":"Mars/Olympus""#), "/time_zone"),
      (#"{"every_s":60}"#, "/batch"), (Self.body(#"{"tasks":[]}"#), "/batch/tasks"),
      (Self.body(#"{"open":true}"#), "/batch/open"),
      (Self.body(#"{"template":{"task":"echo"},"take":["p"]}"#), "/batch/take"),
      (Self.body(#"{"tasks":[{"task":"echo"}],"results_to":"p"}"#), "/batch/results_to"),
      (Self.body(#"{"tasks":[{}],"defaults":{"task":"python.call"}}"#), "/batch/tasks/0/task"),
      (Self.body(#"{"tasks":[{"task":"echo","attempts":"{{$tick}}"}]}"#), "/batch/tasks/0/attempts"),
      (Self.body(#"{"tasks":[{"task":"echo"}],"secrets":{"A":1}}"#), "/batch/secrets"),
    ]
    try await TestCoordinator.run { coordinator in
      for (body, pointer) in cases {
        let problem = try await coordinator.define(body, at: "00:00:00", status: 400)
        #expect(problem["errors"]?.elements?.first?["pointer"]?.string == pointer, "\(body): \(problem.text)")
      }
      let text = String(repeating: "x", count: 600_000)
      let many = Array(repeating: "{}", count: 200).joined(separator: ",")
      for batch in [
        #"{"tasks":[{"task":"echo","args":"\#(text)"},{"task":"echo","args":"\#(text)"}]}"#,
        #"{"defaults":{"task":"echo","args":"\#(text)"},"tasks":[\#(many)]}"#,
      ] { try await coordinator.define(Self.body(batch), at: "00:00:00", status: 413) }
      #expect(coordinator.service.schedules.count == 0)
      try await coordinator.define(Self.body(#"{"tasks":[{"task":"echo","start_at":"{{$tick}}"}]}"#), at: "00:00:00")
      try await coordinator.expect(400, "PATCH", "/schedules/s", #"{"priority":1}"#)
    }
  }
}
