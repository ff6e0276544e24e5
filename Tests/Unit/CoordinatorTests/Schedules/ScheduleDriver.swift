import Clockwork
import Cron
import JSON
import Loop
import Testing

@testable import Coordinator

/// Drives the schedules of a test coordinator in virtual time. Its clock is far ahead of the real one, so no tick is
/// due before a test sets it.
extension TestCoordinator {
  static let everyMinute = #"{"every_s":60,"batch":{"tasks":[{"task":"echo","args":"{{$tick}}"}]}}"#

  /// Sets the clock to a time of day on 2100-01-01, without looking for due ticks.
  func setClock(_ time: String) throws {
    let now = try #require(Timestamp(rfc3339: "2100-01-01T\(time)Z"))
    service.starter.clock = { now }
  }

  /// Sets the clock, and waits until each due run has started or was refused.
  func advance(to time: String) async throws {
    try await awaitClaims()
    try setClock(time)
    let starter = service.starter
    starter.check()
    try await until {
      service.schedules.all.allSatisfy { schedule in
        guard case .start = starter.decision(for: schedule, at: starter.clock()) else { return true }
        return schedule.failure != nil
      }
    }
  }

  /// Like `advance`, and then waits until all batches have ended.
  func finishRuns(at time: String) async throws {
    try await advance(to: time)
    try await until { service.registry.running.isEmpty }
  }

  @discardableResult func define(
    _ body: String = everyMinute, as name: String = "s", at time: String, status: Int = 201
  )
    async throws -> JSONValue
  {
    try setClock(time)
    return try await expect(status, "PUT", "/schedules/\(name)", body)
  }

  /// The hours and minutes of the listed runs.
  func ticks(of name: String = "s") async throws -> [String] {
    try await runs(of: name, "tick").map { String($0.dropFirst(11).prefix(5)) }
  }

  func runs(of name: String = "s", _ field: String = "batch") async throws -> [String] {
    try #require(await expect(200, "GET", "/schedules/\(name)")["runs"]?.elements).compactMap { $0[field]?.string }
  }

  func cancel(run id: String) async throws {
    try await expect(200, "DELETE", "/batches/\(id)")
    _ = try await done("/batches/\(id)")
  }

  func blockedBy() async throws -> String? { try await expect(200, "GET", "/schedules/s")["blocked_by"]?.string }

  func scheduleWarnings() async throws -> [String] {
    for delay in [.zero, ProblemCause.blockedSchedule.minDuration] { service.problems.refresh(at: loop.now + delay) }
    // The list is read at once, because the coordinator's own next refresh is earlier than the last one here.
    let problems = try JSONValue.parse(service.problems.document)["problems"]?.elements ?? []
    try await expect(200, "GET", "/problems")
    return problems.filter { $0["kind"]?.string == "schedule" && $0["severity"]?.string == "warning" }
      .compactMap { $0["message"]?.string }
  }
}

extension FakeNode {
  /// The string arguments of all tasks that it has received.
  var arguments: [String] { shards.flatMap(\.tasks).compactMap { $0["args"]?.string } }
}
