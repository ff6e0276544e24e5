import Batch
import Clockwork
import Cron
import Foundation
import JSON
import Loop
import Messages
import Testing

@testable import Coordinator
@testable import Journals

@Suite("Schedules left by an earlier coordinator", .timeLimit(.minutes(2))) struct ScheduleRestartTests {
  private static func echoing(_ text: String) -> String {
    #"{"every_s":60,"batch":{"tasks":[{"task":"echo","args":"\#(text)"}]}}"#
  }

  /// Reports a node that has worked for another copy of the data.
  private static func findNewerData(_ fencing: Fencing) {
    var record = ClaimRecord()
    record.holder = ClaimHolder(epoch: fencing.sender.epoch - 1, token: 7)
    fencing.feed(.nodeSeen("late", process: 1))
    // The first two requests have inspected and claimed the other node.
    fencing.feed(.inspected("late", request: 3, record))
  }

  /// Runs `scenario` after `setUp`, and returns what `inspect` finds in each state that a crash in it could leave.
  private static func afterEachCrash<Value: Sendable>(
    setUp: @escaping @Sendable (TestCoordinator) async throws -> Void,
    during scenario: @escaping @Sendable (TestCoordinator) async throws -> Void,
    inspect: @escaping @Sendable (TestCoordinator) async throws -> Value
  ) async throws -> [Value] {
    let directory = TemporaryDirectory()
    let recorder = CrashRecorder()
    defer {
      directory.remove()
      recorder.remove()
    }
    try await TestCoordinator.run(in: directory.path, recorder: recorder) { coordinator in
      try await setUp(coordinator)
      recorder.isRecording = true
      try await scenario(coordinator)
    }
    var values: [Value] = []
    for path in recorder.directories { values.append(try await TestCoordinator.run(in: path, inspect)) }
    return values
  }

  @Test("after a crash at any write of a run, its tick has exactly one run") func crashInRun() async throws {
    let ticks = try await Self.afterEachCrash { coordinator in
      try coordinator.node("n1")
      try await coordinator.define(at: "00:00:00")
    } during: {
      try await $0.finishRuns(at: "00:01:00")
    } inspect: { coordinator in
      try coordinator.node("n2")
      for time in ["00:01:10", "00:01:20"] { try await coordinator.finishRuns(at: time) }
      return try await coordinator.ticks()
    }
    #expect(ticks.count > 2 && ticks.allSatisfy { $0 == ["00:01"] }, "\(ticks)")
  }

  @Test("after a crash at any write of a change and a drop, the newest state wins, and nothing else is left")
  func crashInChange() async throws {
    let states = try await Self.afterEachCrash { coordinator in
      try await coordinator.define(Self.echoing("old"), at: "00:00:00")
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":true}"#)
    } during: { coordinator in
      try await coordinator.define(Self.echoing("new"), at: "00:00:10", status: 200)
      try await coordinator.expect(204, "DELETE", "/schedules/s")
      try await coordinator.until { coordinator.service.registry.definitions.isEmpty }
    } inspect: { coordinator in
      let node = try coordinator.node("n1")
      let service = coordinator.service
      try await coordinator.until { service.registry.definitions.count == service.schedules.count }
      #expect(service.registry.count == 0)
      guard let schedule = service.schedules["s"] else { return "dropped" }
      #expect(schedule.isPaused)
      try coordinator.setClock("00:00:20")
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":false}"#)
      try await coordinator.finishRuns(at: "00:01:00")
      return node.arguments.joined()
    }
    let distinct = states.indices.filter { $0 == 0 || states[$0] != states[$0 - 1] }.map { states[$0] }
    #expect(Array(distinct.drop { $0 == "old" }) == ["new", "dropped"], "\(states)")
  }

  @Test("a restart finds the runs by their keys, with their failures and their local times") func restart() async throws
  {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let body = #"{"cron":"*/5 1 * * *","time_zone":"Europe/Berlin","batch":{"tasks":[{"task":"echo"}]}}"#
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1") { shard in
        shard.begin()
        shard.fail(shard.tasks[0], #"{"code":"connect","message":"refused","retryable":false}"#)
        shard.end()
      }
      try await coordinator.define(body, at: "00:00:00")
      for time in ["00:05:00", "00:10:00"] { try await coordinator.finishRuns(at: time) }
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1")
      try await coordinator.finishRuns(at: "00:11:00")
      #expect(try await coordinator.ticks() == ["00:10", "00:05"])
      _ = try await coordinator.wait(for: "/schedules/s") { $0["problems"]?.elements?.count == 1 }
    }
  }

  @Test("a restored schedule stays paused, also after a change, and its resume repeats no tick") func restored()
    async throws
  {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    _ = try await TestCoordinator.run(in: directory.path) { try await $0.define(at: "00:00:00") }
    try Data().write(to: URL(filePath: "\(directory.path)/restored"))
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try await coordinator.until { !Directory.exists("\(directory.path)/restored") }
      #expect(try await coordinator.scheduleWarnings().first?.contains("restored from a backup") == true)
      try await coordinator.define(Self.echoing("{{$tick}}!"), at: "00:00:30", status: 200)
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      try await coordinator.finishRuns(at: "00:01:10")
      #expect(try await coordinator.blockedBy() == "in_doubt")
      #expect(try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":false}"#)["in_doubt"] == nil)
      for time in ["00:01:20", "00:02:00"] { try await coordinator.finishRuns(at: time) }
      #expect(node.arguments == ["2100-01-01T00:02:00.000Z!"])
    }
  }

  @Test("a doubt that arises later also covers the runs that this coordinator has started") func lateDoubt()
    async throws
  {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    _ = try await TestCoordinator.run(in: directory.path) { try await $0.define(at: "00:00:00") }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1", types: [])
      try await coordinator.define(as: "fresh", at: "00:00:00")
      try await coordinator.advance(to: "00:01:00")
      Self.findNewerData(coordinator.service.fencing)
      for (name, doubt) in [("s", "stale"), ("fresh", nil)] {
        #expect(try await coordinator.get("/schedules/\(name)").json["in_doubt"]?.string == doubt)
        #expect(
          try await coordinator.get("/batches/\(coordinator.runs(of: name)[0])").json["in_doubt"]?.string == doubt)
      }
    }
  }

  @Test("a doubt covers a run or a definition whose commit is in progress", arguments: [true, false])
  func doubtInCommit(isRun: Bool) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    _ = try await TestCoordinator.run(in: directory.path) { try await $0.define(at: "00:00:00") }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let service = coordinator.service
      try coordinator.node("n1", types: [])
      try await coordinator.awaitClaims()
      let old = try #require(service.schedules["s"])
      let now = Timestamp(milliseconds: old.batch.createdAt.milliseconds + 60_000)
      var isDone = false
      if isRun {
        service.starter.startIfDue(old, at: now) { isDone = true }
      } else {
        service.schedules.define("s", as: old.definition, owner: nil, secrets: Secrets(), at: now) {
          isDone = $0 == nil
        }
      }
      Self.findNewerData(service.fencing)
      try await coordinator.until { isDone }
      let path = isRun ? "/batches/\(try await coordinator.runs()[0])" : "/schedules/s"
      #expect(try await coordinator.get(path).json["in_doubt"]?.string == "stale")
    }
  }

  @Test("a schedule whose secrets are lost is paused until a resume supplies them") func lostSecrets() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let body = #"{"every_s":60,"batch":{"secrets":{"A":"1"},"tasks":[{"task":"echo"}]}}"#
    // A test coordinator keeps secrets only in memory.
    _ = try await TestCoordinator.run(in: directory.path) { try await $0.define(body, at: "00:00:00") }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1")
      try await coordinator.advance(to: "00:01:00")
      #expect(try await coordinator.blockedBy() == "secrets")
      try await coordinator.expect(400, "PATCH", "/schedules/s", #"{"paused":false}"#)
      try await coordinator.expect(200, "PATCH", "/schedules/s", #"{"paused":false,"secrets":{"A":"2"}}"#)
      try await coordinator.finishRuns(at: "00:02:00")
      #expect(try await coordinator.ticks() == ["00:02"])
    }
  }

  @Test("a definition prefers the system's zone, and has its own copy otherwise") func storedZone() throws {
    let request = try ScheduleRequest(
      Array(#"{"cron":"0 3 * * *","time_zone":"Asia/Tokyo","batch":{}}"#.utf8), storedZone: nil)
    let bytes = ScheduleDefinition(options: request.options, submission: request.submission, isOwnedByToken: false)
      .bytes
    let ticks = [nil, ZoneFiles.zone(named: "Asia/Dubai")].map { zone in
      ScheduleDefinition(bytes, zone: { _ in zone })?.options.timing.tick(after: Timestamp(milliseconds: 0)).text
    }
    #expect(ticks == ["1970-01-01T18:00:00.000Z", "1970-01-01T23:00:00.000Z"])
  }

  @Test("the name of a zone cannot leave the directory of zones") func zoneNames() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let files = FileManager.default
    let zones = "\(directory.path)/zones"
    try files.createDirectory(atPath: "\(zones)/Area", withIntermediateDirectories: true)
    let file = Data(try #require(ZoneFiles.zone(named: "Asia/Tokyo")).file)
    for path in ["outside", "zones/Area/City", "zones/localtime"] {
      try file.write(to: URL(filePath: "\(directory.path)/\(path)"))
    }
    try files.createSymbolicLink(atPath: "\(zones)/Alias", withDestinationPath: "Area/City")
    try files.createSymbolicLink(atPath: "\(zones)/Away", withDestinationPath: "../outside")
    let names = ["Area/City", "Alias", "Area", "Away", "../outside", "\(directory.path)/outside", "localtime"]
    #expect(names.filter { ZoneFiles.zone(named: $0, in: zones) != nil } == ["Area/City", "Alias"])
  }
}
