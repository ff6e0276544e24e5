import JSON
import Job
import Messages

/// Measures the results with which a remembered job ends, and writes them to its file if it has one.
///
/// Guarded by: the loop's thread, on which the command runs.
final class FinalResults: JobOutput {
  let file: AtomicOutput?
  private let coverage: CrawlCoverage?
  private(set) var warnings = WarningCounts()
  @exclusivity(unchecked) private(set) var figures: ResultFigures?

  init(_ plan: SubmitPlan, _ output: OutputFile?, coverage: CrawlCoverage?) {
    self.coverage = coverage
    (file, figures) = (output.map { AtomicOutput(plan.output, $0) }, ResultFigures(for: plan.conditions))
  }

  var isFile: Bool { file != nil }
  var isEmpty: Bool { file?.isEmpty ?? true }

  func add(_ result: ArraySlice<UInt8>) {
    coverage?.add(result)
    file?.add(coverage?.shown(result) ?? result)
    figures?.add(JSONValue(trusted: result))
    warnings.add(ofResult: result)
  }

  func begin() throws {
    coverage?.begin()
    try file?.begin()
  }

  func keepPrevious() throws { try file?.keepPrevious() }
  func publish() throws { try file?.publish() }
}
