import Batch
import JSON
import Messages

/// Counts a batch's results by the value of one field, and their errors by code, with an example for each code.
struct ResultSummary {
  /// The errors of one code.
  private struct Errors {
    var count = 0
    let example: JSONValue
    /// Errors that are retryable and safe to resend.
    var worthRetrying = 0
    /// Errors whose tasks had attempts left, but may have been executed.
    var notRepeatable = 0
    /// The count and an example for each HTTP status code.
    var statuses: [Int: (count: Int, example: JSONValue)] = [:]

    /// Creates the entry for a single error. An example in `earlier`, the earlier errors of the same code, is reused to
    /// avoid a copy.
    init(_ result: JSONValue, _ error: JSONValue, earlier: Errors?) {
      let status = error["http"]?["status"]?.int
      count = 1
      example = status.flatMap { earlier?.statuses[$0]?.example } ?? result.detached
      if let status { statuses[status] = (1, example) }
      // HTTP 401 and 402 may clear up once credentials are renewed or a bill is paid.
      let maySucceedLater = error["retryable"]?.bool == true || status == 401 || status == 402
      worthRetrying = maySucceedLater && error["may_have_executed"]?.bool != true ? 1 : 0
      notRepeatable = error["not_retried"]?.isString("not_repeatable") == true ? 1 : 0
    }

    func adding(_ later: Errors) -> Errors {
      var sum = self
      sum.count = count + later.count
      sum.worthRetrying = worthRetrying + later.worthRetrying
      sum.notRepeatable += later.notRepeatable
      sum.statuses.merge(later.statuses) { ($0.count + $1.count, $0.example) }
      return sum
    }

    func write(into object: inout JSONWriter) {
      object.member("count", count)
      object.member("example", example)
      object.member("worth_retrying", worthRetrying)
      if notRepeatable > 0 { object.member("not_repeatable", notRepeatable) }
      guard !statuses.isEmpty else { return }
      object.object("statuses") { object in
        for (status, errors) in statuses.sorted(by: { $0.key < $1.key }) {
          object.object("\(status)") {
            $0.member("count", errors.count)
            $0.member("example", errors.example)
          }
        }
      }
    }
  }

  /// The members of a result that a summary reads, found in one pass.
  private struct Members {
    /// The top-level member that contains the field to count by.
    private(set) var grouped: JSONValue?
    /// Whether the result names a node, which means that the task was started.
    private(set) var hasNode = false
    /// The result's `arrival_ms`, `queued_ms` and `late_ms`.
    private(set) var arrival: JSONValue?
    private(set) var queued: JSONValue?
    private(set) var late: JSONValue?
    private(set) var warnings: JSONValue?
    private(set) var error: JSONValue?

    init(_ result: JSONValue, grouping name: String) {
      result.forEachMember { key, value in
        if key == name { grouped = value }
        switch key {
        case "node": hasNode = true
        case "arrival_ms": arrival = value
        case "queued_ms": queued = value
        case "late_ms": late = value
        case "warnings": warnings = value
        case "error": error = value
        default: break
        }
      }
    }
  }

  /// The path, within a result, of the field to count by. The default is `status`.
  private let path: [String]
  private(set) var resultCount = 0
  /// The number of results for each value of the field, keyed by the value's text.
  private var groups: [String: Int] = [:]
  /// The number of results whose value got no group, because the limit on groups was reached.
  private var others = 0
  private var errors: [String: Errors] = [:]
  /// When the first and the last task started, in milliseconds after the batch's acceptance.
  private var startRange: ClosedRange<Double>?
  /// For tasks with a scheduled start time: how many started late, and the worst delay in milliseconds.
  private var late: (count: Int, worst: Double)?
  private(set) var warnings = WarningCounts()

  init(by path: [String]) { self.path = path.isEmpty ? ["status"] : path }

  /// Counts results by status, without parsing the successful ones. `ends` holds the same results in structured form,
  /// and supplies their timing and warnings.
  init(_ lines: [ResultLine], of ends: [TaskEnd]) {
    self.init(by: [])
    resultCount = lines.count { $0.status == .ok }
    if resultCount > 0 { groups["ok"] = resultCount }
    for line in lines where line.status != .ok { addResult(JSONValue(trusted: line.bytes.dropLast())) }
    for end in ends where end.status == .ok {
      record(start: TaskResult.startOffset(of: end), late: end.lateMilliseconds.map(TaskResult.rounded))
      if let added = end.warnings { warnings.add(added) }
    }
  }

  /// Merges a summary of later results. Both summaries must count by status.
  mutating func add(_ later: ResultSummary) {
    resultCount += later.resultCount
    warnings.add(later.warnings)
    groups.merge(later.groups, uniquingKeysWith: +)
    errors.merge(later.errors) { $0.adding($1) }
    for start in [later.startRange?.lowerBound, later.startRange?.upperBound] { record(start: start, late: nil) }
    if let other = later.late { late = ((late?.count ?? 0) + other.count, max(late?.worst ?? 0, other.worst)) }
  }

  /// Adds one task's timing, in milliseconds: when it started after the batch's acceptance, and how long after its
  /// scheduled start time.
  private mutating func record(start: Double?, late lateness: Double?) {
    if let start {
      startRange = min(start, startRange?.lowerBound ?? start)...max(start, startRange?.upperBound ?? start)
    }
    guard let lateness else { return }
    late = ((late?.count ?? 0) + (lateness > StartTime.toleranceMilliseconds ? 1 : 0), max(late?.worst ?? 0, lateness))
  }

  mutating func addResult(_ result: JSONValue) {
    resultCount += 1
    let members = Members(result, grouping: path[0])
    let text =
      (members.grouped.flatMap { Self.field(path.dropFirst(), of: $0) } ?? errorResponseField(result)).map(Self.text)
      ?? "(none)"
    if groups[text] != nil || groups.count < CoordinatorLimits.maxSummaryGroups {
      groups[text, default: 0] += 1
    } else {
      others += 1
    }
    if members.hasNode {
      let start = TaskResult.startOffset(arrival: members.arrival, queued: members.queued)
      record(start: start, late: members.late?.double)
    }
    if let added = members.warnings { warnings.add(TaskWarnings(json: added)) }
    guard let error = members.error else { return }
    let code = error["code"]?.string ?? "internal"
    let added = Errors(result, error, earlier: errors[code])
    errors[code] = errors[code]?.adding(added) ?? added
  }

  /// A task that failed because of its HTTP status has no `value`. For a path such as `value.status`, this finds the
  /// field in the error's HTTP response instead, so that the task is still counted.
  private func errorResponseField(_ result: JSONValue) -> JSONValue? {
    path.count == 2 && path[0] == "value" ? result["error"]?["http"]?[path[1]] : nil
  }

  func write(into writer: inout JSONWriter) {
    writer.member("results", resultCount)
    writer.member("by", path.joined(separator: "."))
    writer.object("counts") { object in
      // Sort by count, descending, and then by name.
      for (text, count) in groups.sorted(by: { ($1.value, $0.key) < ($0.value, $1.key) }) { object.member(text, count) }
      if others > 0 { object.member("(others)", others) }
    }
    writer.object("errors") { object in
      for (code, error) in errors.sorted(by: { $0.key < $1.key }) { object.object(code) { error.write(into: &$0) } }
    }
    warnings.write(into: &writer)
    if let startRange {
      writer.member("start_span_ms", TaskResult.rounded(startRange.upperBound - startRange.lowerBound))
    }
    guard let late else { return }
    writer.object("late") {
      $0.member("count", late.count)
      $0.member("max_ms", late.worst)
    }
  }

  /// The group name for a value, truncated to keep the summary small.
  private static func text(_ value: JSONValue) -> String {
    let text = value.string ?? value.text
    guard text.utf8.count > CoordinatorLimits.maxGroupNameBytes else { return text }
    var truncated = String.UnicodeScalarView()
    var remainingBytes = CoordinatorLimits.maxGroupNameBytes
    for scalar in text.unicodeScalars {
      remainingBytes -= scalar.utf8.count
      if remainingBytes < 0 { break }
      truncated.append(scalar)
    }
    return String(truncated) + "…"
  }

  /// Returns the value at `path`. A numeric path component indexes into an array.
  private static func field(_ path: ArraySlice<String>, of value: JSONValue) -> JSONValue? {
    value.at(JSONPointer(tokens: Array(path)))
  }
}
