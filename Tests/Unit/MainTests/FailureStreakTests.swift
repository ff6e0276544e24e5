import JSON
import Testing

@testable import Main

@Suite struct FailureStreakTests {
  /// Each character stands for one result, and is the initial of its status. A result's error message is its index.
  private func verdicts(_ initials: String, limit: Int?) throws -> [FailureStreak.Verdict] {
    let statuses: [Character: String] = ["o": "ok", "e": "error", "u": "unknown", "c": "cancelled"]
    var streak = FailureStreak(limit: limit)
    return try initials.enumerated().compactMap { position, initial in
      streak.observe(
        try JSONValue.parse(#"{"status":"\#(statuses[initial] ?? "")","error":{"message":"\#(position)"}}"#))
    }
  }

  @Test("only consecutive failures stop a job, once, and with the last error")
  func limit() throws {
    #expect(try verdicts("eeoeeoccc", limit: 3).isEmpty)
    #expect(try verdicts("eeoecueeee", limit: 3) == [.stop("stopped after 3 consecutive failures; the last: 6")])
  }

  @Test("without a limit, advice is given only if the job's first results all failed")
  func advice() throws {
    let failures = String(repeating: "e", count: 50)
    #expect(try verdicts("eo" + failures, limit: nil).isEmpty)
    let all = try verdicts(failures, limit: nil)
    let texts = all.map { if case .advise(let text) = $0 { text } else { "" } }
    #expect(texts.count == 1 && texts.allSatisfy { $0.contains("first 20") && $0.contains("--stop-after-failures") })
  }
}
