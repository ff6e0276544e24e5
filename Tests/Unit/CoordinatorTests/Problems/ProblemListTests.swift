import Clockwork
import Testing

@testable import Coordinator

@Suite("The list of problems") struct ProblemListTests {
  private static func problem(_ cause: ProblemCause, _ severity: ProblemSeverity, _ name: String = "q", tasks: Int = 0)
    -> ClusterProblem
  {
    ClusterProblem(cause, severity, of: .queue(name, segment: nil), key: name, tasks: tasks, message: "")
  }

  private static func full(acceptedAt second: Int?) -> ClusterProblem {
    var full = problem(.queueFull, .warning)
    full.progressAt = second.map { .zero + .seconds($0) }
    return full
  }

  @Test("a full queue is an error after a minute in which it was full and accepted nothing")
  func escalation() {
    var list = ProblemList()
    func severity(at second: Int, acceptedAt: Int?) -> ProblemSeverity? {
      list.look([Self.full(acceptedAt: acceptedAt)], at: second)
      return list.entries.first?.problem.severity
    }
    #expect(severity(at: 600, acceptedAt: 0) == .warning, "it was idle, and has only just become full")
    #expect(severity(at: 659, acceptedAt: 0) == .warning)
    #expect(severity(at: 660, acceptedAt: 0) == .error)
    #expect(severity(at: 700, acceptedAt: 690) == .warning, "a slow consumer lets some additions in")
    #expect(severity(at: 750, acceptedAt: 690) == .error)
    list.look([], at: 754)
    #expect(severity(at: 758, acceptedAt: nil) == .warning)
  }

  @Test("a new problem is logged once, and each update logs at most 100 problems")
  func logging() {
    var list = ProblemList()
    let found = [Self.full(acceptedAt: nil), Self.problem(.taskType, .error)]
    #expect(list.look(found, at: 0).map(\.cause) == [.queueFull])
    #expect(list.look(found, at: 100).isEmpty)
    let paused = (0..<150).map { Self.problem(.paused, .warning, "q\($0)") }
    #expect((1...3).map { list.look(paused, at: 100 + $0).count } == [100, 50, 0])
    #expect(list.look(found, at: 200).count == 1)
  }

  @Test("a truncated list has errors first and includes every cause, while the counts cover all problems")
  func worst() {
    var list = ProblemList()
    let many = (0..<300).map { Self.problem(.paused, $0 < 200 ? .error : .warning, "q\($0)", tasks: $0) }
    let found =
      [Self.problem(.limit, .info), Self.problem(.failed, .warning)] + many + [Self.problem(.journal, .error)]
    for second in [0, 10] { list.look(found, at: second) }
    let (entries, omitted) = list.worst(100)
    #expect(entries.map(\.problem.cause) == [.journal] + Array(repeating: .paused, count: 98) + [.failed])
    #expect(entries[1].problem.subject.text == "q199" && omitted == 202)
    #expect(list.worst(2).entries.map(\.problem.cause) == [.journal, .paused, .failed])
    #expect(list.notices.map(\.problem.cause) == [.limit])
    let warnings = list.counts(of: .warning)
    #expect(list.counts(of: .error)["paused"] == 200 && warnings["paused"] == 100)
    #expect(warnings["queue_full"] == 0 && warnings["limit"] == nil)
  }

  @Test("equally ranked problems keep their order, regardless of the order in which they are found")
  func stableOrder() {
    var list = ProblemList()
    let found = (0..<20).map { Self.problem(.paused, .warning, "q\($0)") }
    list.look(found, at: 0)
    let first = list.entries.map(\.problem.id)
    list.look(found.reversed(), at: 1)
    #expect(list.entries.map(\.problem.id) == first)
  }

  @Test("credentials are redacted from a problem's message")
  func redaction() {
    let problem = ClusterProblem(.journal, .error, of: .cluster, message: "postgres://me:hunter22@db/j is down")
    #expect(!problem.message.contains("hunter22") && problem.message.hasSuffix("is down"))
  }
}

extension ProblemList {
  @discardableResult fileprivate mutating func look(_ found: [ClusterProblem], at second: Int) -> [ClusterProblem] {
    update(found, at: .zero + .seconds(second), Timestamp(milliseconds: Int64(second) * 1_000))
  }
}
