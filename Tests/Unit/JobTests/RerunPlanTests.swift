import Clockwork
import JSON
import Testing

@testable import Job

@Suite struct RerunPlanTests {
  /// A job without a disk or a network. Each character of `rows` is an input row, and an uppercase character is the
  /// same row after an edit.
  private struct Model {
    var ledger = JobLedger(record: JobRecord(id: "job", startedAt: ""))
    var now = Timestamp(milliseconds: 1_800_000_000_000)

    /// - Returns: the rows that are sent.
    mutating func run(
      _ rows: String, url: String = "http://a/", token: String = "t", status: String = "ok",
      _ flags: (inout JobDescription) -> Void = { _ in }
    ) throws -> String {
      var job = JobDescription()
      job.stateDirectory = "unused"
      flags(&job)
      var input = JobInput(job)
      for row in rows {
        let args = #"{"url":"\#(url)","method":"POST","body":"\#(row)","headers":{"Authorization":"\#(token)"}}"#
        let task = try JSONValue.parse(#"{"task":"http","id":"\#(row.lowercased())","args":\#(args)}"#)
        try input.add(task, content: Digest(String(row)).bits)
      }
      _ = try RerunPlan(ledger, input, RerunPlan.Findings(), now: now).apply(to: &ledger)
      guard ledger.rows.contains(where: { $0.isDue(first: job.first) }) else { return "" }
      _ = try RoundBuilder(input: input, now: now).open(in: &ledger, key: "k", results: LineFile())
      let sent = ledger.roundRowNumbers
      for number in sent { ledger.rows[number].record(.object { $0.member("status", status) }, at: 0) }
      ledger.closeRound()
      return String(sent.map { Array(rows)[Int(ledger.rows[$0].position)] })
    }
  }

  @Test(
    "a drain waits for a file transfer, which has no timeout by default",
    arguments: [#""body_file":{"store":"s","path":"a"}"#, #""save":{"store":"s","path":"a"}"#])
  func drainOfTransfers(argument: String) throws {
    func longestTimeout(_ members: String) throws -> Duration? {
      var input = JobInput(JobDescription())
      let task = #"{"task":"http",\#(members)"args":{"url":"http://a/",\#(argument)}}"#
      try input.add(try JSONValue.parse(task), content: nil)
      return input.longestTimeout
    }
    #expect(try #require(try longestTimeout("")) >= .seconds(86_400))
    #expect(try longestTimeout(#""timeout_s":5,"#) == .seconds(5))
  }

  @Test("only rows without a result are sent, whatever their order and credentials")
  func additions() throws {
    var job = Model()
    let sent = try [job.run("aab") { $0.first = 2 }, job.run("bacaa", token: "u"), job.run("c"), job.run("abc")]
    #expect(sent == ["aa", "bca", "", ""])
  }

  @Test("a rerun is rejected if a row was edited, the request changed, or the job is a different one")
  func refusals() throws {
    var job = Model()
    _ = try job.run("ab")
    #expect(throws: RerunPlan.Refusal.edited(number: 1, position: 1, count: 1)) { try job.run("aB") }
    #expect(throws: RerunPlan.Refusal.changed(number: 0, position: 0, count: 2)) {
      try job.run("ab", url: "http://a/2")
    }
    #expect(throws: RerunPlan.Refusal.anotherJob) { try job.run("xy", url: "http://b/") { $0.sendsOnlyNew = true } }
    let sent = try job.run("abc", url: "http://a/2") { $0.sendsOnlyNew = true }
    #expect(sent == "c")
  }

  @Test("finished rows are still recognized when the id column changes")
  func idColumns() throws {
    var job = Model()
    let sent = try [
      job.run("ab"), job.run("ab") { $0.idColumn = "x" },
      job.run("Bc") {
        $0.idColumn = "x"
        $0.sendsOnlyNew = true
      },
      job.run("ac") { $0.idColumn = "y" },
    ]
    #expect(sent == ["ab", "", "c", ""])
  }

  @Test("a row with an unknown outcome is retried only until its idempotency key expires")
  func window() throws {
    var job = Model()
    var sent = [String]()
    for hours: Int64 in [0, 22, 2] {
      job.now.milliseconds += hours * 3_600_000
      sent.append(try job.run("a", status: "unknown") { $0.idempotencyHeader = "Idempotency-Key" })
    }
    #expect(sent == ["a", "a", ""])
  }

  @Test("adding an idempotency key later does not make it safe to resend a row that was sent without one")
  func lateKey() throws {
    var job = Model()
    let sent = try [job.run("a", status: "unknown"), job.run("ab") { $0.idempotencyHeader = "K" }]
    #expect(sent == ["a", "b"])
  }

  @Test("rows and job records round-trip through their stored form")
  func storedForm() throws {
    var job = Model()
    _ = try job.run("abc") {
      $0.idColumn = "x"
      $0.idempotencyHeader = "K"
      $0.first = 2
    }
    #expect(job.ledger.rows.compactMap { StoredRow($0.words) } == job.ledger.rows)
    let json = JSONValue.object { job.ledger.record.write(into: &$0) }
    #expect(JobRecord(json) == job.ledger.record)
  }
}
