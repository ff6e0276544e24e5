import Fetch
import JSON

/// Adds a job's defaults to a task that lacks them: the number of attempts, a rate or concurrency limit, and `want`,
/// which lists the parts of the response that the result's `value` includes.
struct JobDefaults {
  /// A set of response parts, such as status, headers and body.
  typealias Wants = FetchPlan.ResponseParts

  /// Maps each member of a result's `value` to the response part that produces it.
  static let parts: [String: Wants] = [
    "body": .body, "body_base64": .body, "json": .json, "headers": .headers, "bytes": .bytes, "timing_ms": .timing,
  ]
  /// Each response part and its name in `want`.
  private static let names: [(Wants, String)] = [
    (.body, "body"), (.bytes, "bytes"), (.headers, "headers"), (.json, "json"), (.status, "status"),
    (.timing, "timing"), (.html, "html"),
  ]
  /// All parts but `json`, which the job parses from the body later. With `json`, the node would discard a response
  /// that is not JSON.
  private static let wholeResponse: Wants = [.status, .headers, .body, .bytes, .timing]
  /// The `want` that `--rows` (which splits each JSON response into output rows) gives a task, with and without
  /// `--next`.
  private static let splitWants: [JSONValue?] = [#"["status","json"]"#, #"["status","json","headers"]"#].map {
    JSONValue(trusted: ArraySlice($0.utf8))
  }
  /// The body limit for a task whose whole response is kept.
  private static let keptBodyBytes = 32 << 20
  private static let attempts = Array("\"attempts\":\(JobDescription.defaultAttempts),".utf8)

  private let job: JobDescription
  /// The parts that the user's columns need; nil if the user named no columns.
  private let columnWants: Wants?
  /// The parts that the summary field needs.
  private let summaryWants: Wants
  /// The serialized `want` member for each set of parts, indexed by the set's raw value.
  private let wantMembers: [[UInt8]]

  init(_ job: JobDescription) {
    self.job = job
    columnWants = job.columns.map(Self.wants)
    summaryWants = Self.wants(of: job.summaryField.map { [$0] } ?? [])
    wantMembers = (0..<UInt8(1) << Self.names.count).map { bits in
      let names = Self.names.filter { Wants(rawValue: bits).contains($0.0) }.map { "\"\($0.1)\"" }
      return Array("\"want\":[\(names.joined(separator: ","))],".utf8)
    }
  }

  private static func wants(of columns: [String]) -> Wants {
    columns.map { $0.split(separator: ".") }.filter { $0.first == "value" }.reduce(.status) { wants, path in
      wants.union(parts[String(path.dropFirst().first ?? "body")] ?? [])
    }
  }

  /// Appends the task with its defaults to `line`.
  ///
  /// - Returns: the parts of the response that the output shows, and those that the task fetches. Both are empty if the
  ///   task decides that itself.
  func apply(to task: TaskOutline, hasSideEffects: Bool, into line: inout [UInt8]) -> (shown: Wants, fetched: Wants) {
    // Whether `--rows` splits this task's response, which shows in the `want` that the flag has set.
    let isSplit = job.splitsResponses && Self.splitWants.contains(task.args?["want"]) && task.args?["save"] == nil
    // Keep the whole response of a write (a task with side effects). Even a repeatable POST may have cost money.
    let keepsAll = (hasSideEffects || job.isRepeatable && task.isWrite) && job.stateDirectory != nil
    guard isSplit, keepsAll, !task.mayAddTasks, let args = task.args else {
      return write(task, isSplit: isSplit, keepsAll: keepsAll, into: &line)
    }
    // Remove the `want` that `--rows` has set, so that the task can fetch the whole response.
    let whole = TaskOutline(JSONValue(trusted: task.bytes).setting("args", to: args.setting("want", to: nil)))
    return write(whole, isSplit: true, keepsAll: true, into: &line)
  }

  /// Appends the task's JSON to `line`. The defaults are spliced in after the opening braces of the task and its
  /// `args`.
  private func write(_ task: TaskOutline, isSplit: Bool, keepsAll: Bool, into line: inout [UInt8])
    -> (shown: Wants, fetched: Wants)
  {
    line.append(UInt8(ascii: "{"))
    if task.attempts == nil { line += Self.attempts }
    appendLimit(of: task, to: &line)
    let afterBrace = task.bytes.dropFirst()
    guard task.hasURL, !task.choosesValue, let argsStart = task.args?.bytes.startIndex else {
      line += afterBrace
      return isSplit ? ([.status, .json], [.status, .json]) : ([], [])
    }
    // The parts that a task returns if it has no `want`.
    let implicitWants: Wants = task.parsesBody ? .status : .status.union(.body)
    // The output shows what `--rows` needs, or else what the user's columns need, or else a default.
    let shown =
      isSplit
      ? [.status, .json, .headers] : columnWants?.union(summaryWants) ?? defaultWants(for: task) ?? implicitWants
    var fetched = shown
    line += afterBrace[...argsStart]
    if keepsAll {
      fetched = Self.wholeResponse.union(summaryWants)
      // The task's own limit must not fail a response whose body was not asked for.
      if task.hasBodyLimit, !shown.hasContent, !task.parsesBody { fetched.remove(.body) }
      if !task.hasBodyLimit, !task.mayAddTasks { line += "\"max_body_bytes\":\(Self.keptBodyBytes),".utf8 }
    }
    if fetched != implicitWants { line += wantMembers[Int(fetched.rawValue)] }
    line += afterBrace[(argsStart + 1)...]
    return (shown, fetched)
  }

  /// The response parts that are shown without named columns; nil for the task's own default.
  private func defaultWants(for task: TaskOutline) -> Wants? {
    guard job.showsResponses else { return job.isTable && task.isRead ? summaryWants.union(.bytes) : nil }
    let hasFields =
      task.args.map { ($0["extract"] ?? $0["each"]) != nil || MarkdownArgument.isRequested(in: $0) } == true
    // A task that does not parse its body shows that body. One that parses it shows only its extracted fields or
    // Markdown. Without those it is a plain crawl, which shows each page's HTML.
    let body: Wants = !task.parsesBody ? .body : hasFields ? [] : .html
    return summaryWants.union(body).union(.headers)
  }

  private func appendLimit(of task: TaskOutline, to line: inout [UInt8]) {
    guard !task.hasLimit, !job.limit.isNull else { return }
    let hasHost = task.kind == .http || FetchKind.host(type: task.type.string ?? "", args: task.args) != nil
    // An adaptive limit learns from responses, so a task without a URL gets a limit only if the user has specified one.
    guard hasHost || job.hasExplicitLimit else { return }
    // The rate-limit key decides which tasks share the limit: those of one host, or all tasks of this run.
    if !task.hasRateLimitKey { line += (hasHost ? "\"key\":\"@host\"," : "\"key\":\"run\",").utf8 }
    line += "\"limit\":".utf8
    line += job.limit.bytes
    line.append(UInt8(ascii: ","))
  }
}
