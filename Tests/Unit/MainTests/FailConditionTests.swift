import Flags
import JSON
import Testing

@testable import Main

@Suite struct FailConditionTests {
  /// Returns a batch of 1,000 tasks, 10 of which ended with an error.
  private static func batch(_ members: String = "") throws -> BatchStatus {
    let json = """
      {"id":"b","state":"done","total":1000,"ok":985,"error":10,"cancelled":2,"unknown":3,"retried":7,"rate_per_s":99.9,
      "duration_ms":{"p50":1,"p90":20,"p99":500.3,"max":2000}\(members)}
      """
    return try #require(BatchStatus(try JSONValue.parse(json)))
  }

  @Test(
    "a condition is evaluated exactly against the batch's statistics",
    arguments: [
      ("error>1%", false, "1% (10 of 1,000)"), ("error>=1%", true, "1% (10 of 1,000)"),
      ("error>0.99%", true, "1% (10 of 1,000)"), ("error > 9", true, "10 of 1,000"), ("error==10", true, "10 of 1,000"),
      ("unknown>0", true, "3 of 1,000"), ("cancelled!=2", false, "2 of 1,000"),
      ("failed>1.5%", false, "1.5% (15 of 1,000)"),
      ("ok<99%", true, "98.5% (985 of 1,000)"), ("retried>10", false, "7 of 1,000"), ("hedged=0", true, "0 of 1,000"),
      ("p99>500ms", true, "500.3 ms"), ("p99>0.5s", true, "500.3 ms"), ("p50>1ms", false, "1 ms"),
      ("MAX>1min", false, "2,000 ms"), ("p90<=20ms", true, "20 ms"),
      ("rate<100/s", true, "99.9/s"), ("rate<6000/min", true, "99.9/s"), ("rate<99.9/s", false, "99.9/s"),
    ])
  func judged(_ text: String, _ hasFailed: Bool, _ measured: String) throws {
    #expect(try FailCondition(text).verdict(on: try Self.batch()) == .init(hasFailed: hasFailed, measured: measured))
  }

  @Test(
    "the error for a malformed condition suggests the correct form",
    arguments: [
      ("errors>1%", "did you mean error?"), ("p99>500", "'p99>500ms'"), ("p99>1,5s", "'p99>1.5s'"),
      ("rate<100", "'rate<100/s'"), ("error>1ms", "'error>1%'"), ("error>", "'error>1%'"), ("error=>1%", "'error>=1%'"),
      ("p95>1s", "p50, p90, p99 or max"), ("p(95)<500", "p50, p90, p99 or max"), ("speed>1", "known: ok, error"),
      ("error", "quotes"), ("", "such as 'error>1%'"), ("all is well", "such as 'error>1%'"),
      ("error!1", "operator; use >"),
      ("error>-1", "'error>1%'"), (">1%", "known: ok, error"), ("error>1e9", "'error>1%'"),
      ("error>1%%", "'error>1%'"),
    ])
  func misspelt(_ text: String, _ hint: String) {
    let error = #expect(throws: UsageError.self) { try FailCondition(text) }
    #expect(error?.text.contains(hint) == true, "\(error?.text ?? "")")
  }

  @Test("a condition on a duration that was never measured fails the batch")
  func unmeasured() throws {
    let batch = try #require(
      BatchStatus(try JSONValue.parse(#"{"id":"b","state":"cancelled","total":5,"cancelled":5}"#)))
    #expect(try FailCondition("p99>500ms").verdict(on: batch).hasFailed)
    #expect(try FailCondition("error>0%").verdict(on: batch).hasFailed == false)
  }

  private func conditions(_ texts: String...) throws -> FailConditions {
    let arguments = texts.flatMap { ["--fail-if", $0] }
    return try FlagScanner([.failIf]).scan(arguments, environment: { _ in nil })[.failIf]
  }

  @Test("conditions alone decide the exit status and each prints a verdict; without any, the results decide")
  func exitCode() throws {
    let batch = try Self.batch()
    var said: [String] = []
    #expect(try conditions("error>5%", "p99>1s").judge(batch) { said.append($0) } == .success)
    #expect(said == ["✓  not error>5%  1% (10 of 1,000)", "✓  not p99>1s    500.3 ms"])
    said = []
    #expect(try conditions("error>5%", "unknown>0").judge(batch) { said.append($0) } == .failed)
    #expect(said.last == "✗  unknown>0     3 of 1,000")
    #expect(try conditions().judge(batch) { _ in Issue.record("there is nothing to say") } == .failed)
  }

  @Test("a condition that a healthy batch would meet gives a warning")
  func doubts() throws {
    #expect(try conditions("error<1%", "p99<=500ms").warnings.count == 2)
    #expect(try conditions("error>1%", "rate<100/s", "ok<99%", "p99>1s", "unknown==1").warnings.isEmpty)
  }
}
