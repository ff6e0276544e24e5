import Fetch
import JSON
import Messages

/// Writes a job's stored results to its output, adapted to the current input and columns. The input's rows come first,
/// in order, followed by the added tasks (child tasks that results created). The ledger is the job's stored state.
struct ResultExport {
  /// A set of response parts, such as status, headers and body, as a task lists them in `want`.
  typealias Wants = FetchPlan.ResponseParts

  private let input: JobInput
  private let results: LineFile.Reader
  /// Reads the current input's tasks, for their `id` and `meta`.
  private let tasks: LineFile.Reader
  /// The response parts that the output shows for added tasks. Only the pages of a paginated request or a crawl inherit
  /// `want`.
  private let shownByAdded: Wants
  /// Finds the input row that led to a crawled page. Nil unless the output gives each page the cells of that row.
  private let sites: SiteRows?
  /// How many lines `tasks` has consumed.
  private var tasksRead = 0
  private var totals = JobTotals()

  init(_ input: JobInput, results: LineFile) throws(JobError) {
    self.input = input
    self.results = LineFile.Reader(results)
    tasks = LineFile.Reader(input.lines)
    shownByAdded = input.rows.first(where: \.mayAddTasks)?.shown ?? []
    sites = input.job.keepsSiteCells ? try SiteRows(input) : nil
  }

  /// Writes every stored result, and returns the number of rows with each outcome.
  mutating func write(_ ledger: JobLedger, to output: any JobOutput) throws(JobError) -> JobTotals {
    for (index, number) in ledger.outputOrder.enumerated() {
      if let result = try exportedResult(ledger.rows[number], at: index) {
        output.add(result)
      } else {
        totals.pending += 1
      }
    }
    return totals
  }

  /// Returns the row's result as the output shows it, and counts it; nil if the row has no result.
  ///
  /// - Parameter index: the row's index in the output. It must ascend from call to call.
  mutating func exportedResult(_ row: StoredRow, at index: Int) throws(JobError) -> ArraySlice<UInt8>? {
    guard row.resultOffset >= 0 else { return nil }
    guard var result = try? JSONValue.parse(results.line(at: row.resultOffset), depthLimit: 2 * JSONLimits.depth) else {
      throw JobError("the stored result of row \(index + 1) is unreadable; --resend @FILE with its id sends it again")
    }
    // The stored result may have an outdated `id` or `meta`.
    if row.flags[.staleIDOrMeta], !row.flags[.added] { result = Self.withIDAndMeta(try task(at: index), in: result) }
    result = try withCells(result, of: row)
    // A later run may have changed the row's outcome with `--ok-if` (a custom success condition) or `--ignore-check`
    // (which disables a built-in test of the response). `Reassessment` and `Waiver`, respectively, rewrite the result
    // to match.
    if row.outcome != .unknown {
      result = Reassessment.applied(to: result, isOK: row.outcome == .ok, wants: row.fetched)
    }
    if row.outcome == .ok {
      result = Waiver.applied(to: result)
    } else if let failure = Waiver.failure(in: result) {
      // The user has ignored the failed checks, but the row stays failed if no response was stored for `--ok-if` to
      // test. Its error message then says so.
      if !row.flags[.added], input.rows[index].needsResponse,
        failure.checks.isSubset(of: input.rows[index].ignoredChecks)
      {
        result = Waiver.untested(result, after: failure)
      } else {
        totals.failedChecks.formUnion(failure.checks)
      }
    }
    var outcome = row.outcome
    if !adapt(&result, of: row, at: index), outcome == .ok {
      outcome = .failedAfterSending
      totals.notJSON = totals.notJSON + 1
    }
    count(outcome)
    if outcome != .ok, result["status"]?.isString("cancelled") == true { totals.cancelled += 1 }
    // A 401 or 403 may succeed with other credentials. Any other harmless failure may succeed later, unless its error
    // says otherwise.
    if outcome == .denied || outcome == .failed && result["error"]?["retryable"]?.bool != false {
      totals.worthRetrying += 1
    }
    return result.bytes
  }

  /// Gives a crawled page the current cells of its input row. The stored result has the cells, if any, from when its
  /// site's crawl began.
  func withCells(_ result: JSONValue, of row: StoredRow) throws(JobError) -> JSONValue {
    guard row.flags[.added], let sites else { return result }
    return try sites.withCells(result)
  }

  /// Gives a result its index in the output, and keeps only the parts of the response that the output shows.
  ///
  /// - Returns: false if the result becomes an error, because the output needs JSON and the body is not JSON.
  @discardableResult func adapt(_ result: inout JSONValue, of row: StoredRow, at index: Int) -> Bool {
    result = Self.renumbered(result, index)
    let shown = row.flags[.added] ? shownByAdded : input.rows[index].shown
    return shown.isEmpty || shown == row.fetched || Self.project(&result, from: row.fetched, to: shown)
  }

  private mutating func count(_ outcome: StoredRow.Outcome) {
    switch outcome {
    case .pending: totals.pending += 1
    case .ok: totals.ok += 1
    case .unknown: totals.unknown += 1
    case .failed, .denied, .invalid, .failedAfterSending: totals.failed += 1
    }
  }

  /// Reads the input's task at `position`, which must ascend from call to call.
  private mutating func task(at position: Int) throws(JobError) -> JSONValue {
    for _ in tasksRead..<position { _ = try tasks.nextLine() }
    tasksRead = position + 1
    return try tasks.nextLine().map(JSONValue.init(trusted:)) ?? .null
  }

  /// Returns the result with this `index`. A result in the coordinator's usual layout is patched without parsing it.
  static func renumbered(_ result: JSONValue, _ index: Int) -> JSONValue {
    var layout = FixedLayoutReader(result.bytes)
    guard layout.skip("{\"seq\":"), layout.nonNegativeInteger() != nil, layout.skip(",\"index\":"),
      let old = layout.value(depthLimit: 1)
    else { return result.setting("index", to: .int(index)) }
    guard old.int != index else { return result }
    var line: [UInt8] = []
    line.reserveCapacity(result.bytes.count + 10)
    line += result.bytes[..<old.bytes.startIndex]
    line += String(index).utf8
    line += result.bytes[old.bytes.endIndex...]
    return JSONValue(trusted: line[...])
  }

  /// Returns the result with the task's current `id` and `meta`.
  private static func withIDAndMeta(_ task: JSONValue, in result: JSONValue) -> JSONValue {
    .object { object in
      result.forEachMember { key, value in
        if key == "status" { for name in ["id", "meta"] { object.member(name, ifPresent: task[name]) } }
        if !(key == "id" || key == "meta") { object.member(key.string, value) }
      }
    }
  }

  /// Keeps only the parts of the response that the task would have returned if its `want` had been `shown`.
  ///
  /// - Returns: false if the result becomes an error, because `shown` needs JSON and the body is not JSON.
  private static func project(_ result: inout JSONValue, from fetched: Wants, to shown: Wants) -> Bool {
    guard let value = result["value"], value.kind == .object else { return true }
    let needsJSON = shown.contains(.json) && value["json"] == nil && (value["body"] ?? value["body_base64"]) != nil
    let json = needsJSON ? value["body"]?.string.flatMap { try? JSONValue.parse($0) } : nil
    let hidden = fetched.subtracting(shown)
    let projected = JSONValue.object { object in
      value.forEachMember {
        if hidden.isDisjoint(with: JobDefaults.parts[$0.string] ?? []) { object.member($0.string, $1) }
      }
      object.member("json", ifPresent: json)
    }
    result = result.setting("value", to: projected)
    guard needsJSON, json == nil else { return true }
    let error = JSONValue.object {
      $0.member("code", "assertion")
      $0.member("message", "the response is not JSON; it is kept, and --columns value.body shows it")
      $0.member("retryable", false)
    }
    result = result.setting("status", to: .string("error")).setting("error", to: error)
    return false
  }
}
