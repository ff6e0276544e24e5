import Clockwork
import JSON
import Testing

@testable import Main

@Suite struct JobRecordTests {
  /// Format 1, as it is stored.
  private static let stored =
    #"{"format":1,"input":"a","repeatable":false,"round":0,"started_at":"2027-01-31T12:00:00.000Z","#
    + #""idempotency_key":"k","limit":"auto"}"#

  private func step(failed: Int?, repeatable: Bool = false, input: String = "a", retries: Bool = false) throws
    -> JobRecord.Step
  {
    var record = try #require(JobRecord(JSONValue.parse(Self.stored)))
    #expect(record.json.text == Self.stored)
    (record.failed, record.isRepeatable) = (failed, repeatable)
    let step = record.next(input: input, isRepeatable: repeatable, coordinator: nil, retriesFailed: retries)
    if case .refuse = step { return .refuse("") }
    return step
  }

  @Test("an unfinished job resumes, but only with the same input")
  func unfinished() throws {
    #expect(try step(failed: nil) == .resume)
    #expect(try step(failed: nil, retries: true) == .resume)
    #expect(try step(failed: nil, input: "b") == .refuse(""))
  }

  @Test("a finished job runs again only if that repeats no effect")
  func finished() throws {
    #expect(try step(failed: 0) == .sendNothing)
    #expect(try step(failed: 0, repeatable: true) == .start)
    #expect(try step(failed: 0, input: "b") == .refuse(""))
    #expect(try step(failed: 0, repeatable: true, input: "b") == .start)
  }

  @Test("--retry-failed needs failures")
  func retries() throws {
    #expect(try step(failed: 2, retries: true) == .retryFailed)
    #expect(try step(failed: 0, repeatable: true, retries: true) == .sendNothing)
    #expect(try step(failed: 0, input: "b", retries: true) == .refuse(""))
  }

  @Test("a job that has grown retries only with the same input, where its tasks are")
  func grown() throws {
    var record = try #require(JobRecord(JSONValue.parse(Self.stored)))
    (record.failed, record.grownInRound, record.retryOf) = (1, 0, "b")
    #expect(JobRecord(record.json) == record)
    func retries(_ input: String, _ coordinator: String?) -> Bool {
      record.next(input: input, isRepeatable: true, coordinator: coordinator, retriesFailed: true) == .retryFailed
    }
    #expect(retries("a", nil) && !retries("b", nil) && !retries("a", "http://127.0.0.1:1"))
  }

  @Test("a clock time is the next one, in any time zone", arguments: ["0:00", "12:00:00", "23:59:59.5"])
  func clockTime(text: String) throws {
    let now = try #require(Timestamp(rfc3339: "2027-01-15T12:00:01Z"))
    let time = try #require(ClockTime.parse(text, now: now))
    #expect((Duration.zero ..< .seconds(86_400)).contains(now.duration(to: time)))
    #expect(ClockTime.parse(text, now: time) == time)
  }
}
