import Batch
import JSON

/// Checks that a crawl has exactly the tasks that were submitted or that its successful results added, each of them
/// once. An attempt that failed, or that lost to another attempt of the same task, must add no tasks.
struct GrowthChecker {
  private(set) var failures: [Finding] = []
  /// The child tasks that each successful attempt added and skipped, by attempt number.
  private var findings: [Int: (added: [String], skipped: [String])] = [:]

  mutating func succeeded(run: Int, _ links: (added: [String], skipped: [String])) { findings[run] = links }

  /// Checks a batch that has ended. In `VirtualSite`, the names of pages start with `p`, and only pages count toward
  /// the quota.
  ///
  /// - Parameters:
  ///   - tasks: the bytes of the batch's task log.
  ///   - growth: the counts of added and skipped tasks that the coordinator reports.
  mutating func check(_ batch: Int, quota: Int?, tasks: [UInt8], results: [UInt8], growth: BatchGrowth?) {
    var expected: Set<String> = [VirtualSite.start]
    var skipped: Set<String> = []
    for result in JournalRecord.results(in: results) where result.status == .ok {
      // A successful result holds the number of the attempt that produced it. `dropLast` removes the newline.
      let run = JSONValue(trusted: result.line.dropLast())["value"]?["run"]?.int
      guard let reported = run.flatMap({ findings[$0] }) else { continue }
      expected.formUnion(reported.added)
      skipped.formUnion(reported.skipped)
    }
    var names: Set<String> = []
    for case .task(let task) in JournalRecord.all(in: tasks) {
      let name = JSONValue(trusted: task.id).string ?? ""
      if !names.insert(name).inserted { reportViolation("has \(name) twice", batch) }
      if !expected.contains(name) { reportViolation("has \(name), which no result added", batch) }
    }
    // The start page was submitted, not added.
    let addedPages = names.count { $0.hasPrefix("p") } - 1
    let missing = expected.subtracting(names).sorted()
    if addedPages > quota ?? .max { reportViolation("has added \(addedPages) pages, beyond its quota", batch) }
    // A page may be missing only if the quota is used up.
    for name in missing where addedPages != quota || !name.hasPrefix("p") { reportViolation("lacks \(name)", batch) }
    // The coordinator counts skipped links by reason: disallowed by robots.txt, or beyond the quota of pages.
    let counts = ["robots": skipped.count, "max_pages": missing.count].filter { $0.value > 0 }
    if growth?.added ?? 0 != names.count - 1 || growth?.skipped ?? [:] != counts {
      reportViolation(
        "miscounts its \(names.count - 1) added and \(skipped.count + missing.count) skipped tasks", batch)
    }
  }

  private mutating func reportViolation(_ text: String, _ batch: Int) {
    if failures.count < 3 { failures.append(Finding(checker: "growth", text: "batch \(batch) \(text)")) }
  }
}
