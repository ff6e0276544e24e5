/// A failure that one of a simulation's invariant checkers detected.
package struct Finding: Sendable, Hashable {
  /// The name of the checker.
  package let checker: String
  package let text: String
}

/// The result of one simulation run.
package protocol SimulationReport: Sendable {
  var failures: [Finding] { get }
  var trace: [String] { get }
  /// The number of trace lines before the first failure. Nil if nothing failed before the end of the run.
  var firstFailure: Int? { get }
  /// A hash of the run. Identical runs have equal digests.
  var digest: UInt64 { get }
  /// Whether the invariant checkers ran. False for a run that only collects statistics.
  var isChecked: Bool { get }
  /// One line that identifies the run and summarizes its statistics.
  var headline: String { get }
  /// A shell command that reproduces the run.
  var repeatCommand: String { get }
}

/// The number of trace lines that a report shows before and after the first failure.
private let linesBefore = 50
private let linesAfter = 10
private let maxFailuresShown = 40

extension SimulationReport {
  package var passed: Bool { failures.isEmpty }

  /// The printable report: a short summary if the run passed. If it failed, the report also has the trace around the
  /// first failure, the failures, and the command that reproduces the run.
  package var text: String {
    guard !passed else {
      return headline + (isChecked ? ", digest \(String(digest, radix: 16))\nall checkers passed\n" : "\n")
    }
    let failureLines = failures.prefix(maxFailuresShown).map { "FAILED \($0.checker): \($0.text)" }
    let more = failures.count - failureLines.count
    return "\(headline)\n\(excerpt)\n\(failureLines.joined(separator: "\n"))\n" + (more > 0 ? "and \(more) more\n" : "")
      + "repeat with: \(repeatCommand)\n"
  }

  /// The trace around the first failure. The lines before it show the cause, and the lines after it often show
  /// consequences.
  private var excerpt: String {
    let index = min(firstFailure ?? trace.count, trace.count)
    let before = trace[..<index].suffix(linesBefore)
    let after = trace[index...].prefix(linesAfter)
    let omitted = trace.count - index - after.count
    let lines =
      before + (firstFailure == nil ? [] : ["^^ here something failed first"]) + after
      + (omitted > 0 ? ["(\(omitted) more lines: --trace FILE writes all)"] : [])
    return lines.joined(separator: "\n")
  }
}
