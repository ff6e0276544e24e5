import IgnareoClient
import JSON
import Messages

/// The fields of a `GET /batches/{id}` response that the command line displays. A missing field becomes zero, empty or
/// nil.
struct BatchStatus {
  /// The batch's state and task counts, which the properties below expose.
  var tasks: BatchCounts
  var name: String?
  var owner: String?
  var isPaused = false
  /// Whether the batch was paused because it comes from restored or outdated data, so its unfinished tasks may already
  /// have run.
  var isInDoubt = false
  /// How many of `total` were added by the results of other tasks, such as links found by a crawl.
  var added = 0
  /// The number of follow-up tasks that were skipped instead of added, by reason, most frequent first.
  var skipped: [(reason: String, count: Int)] = []
  var retried = 0
  /// The number of hedges: duplicate attempts that are started for slow tasks.
  var hedged = 0
  /// The warnings that the coordinator has counted. After a coordinator restart, these counts start again from zero.
  /// Only the batch's summary has the complete counts.
  var warnings = WarningCounts()
  /// Warnings that this command produced while writing the results.
  var outputWarnings = WarningCounts()
  /// The number of bytes downloaded so far. Set only in an embedded run (one that runs in this process, without a
  /// cluster).
  var downloadedBytes = 0
  var ratePerSecond: Double?
  /// The estimated time remaining. Nil once results have added tasks, because the estimate covers only the tasks known
  /// so far.
  var secondsLeft: Double?
  var createdAt: String?
  var finishedAt: String?
  /// What the queued tasks are waiting for: a reason from the API such as `capacity`, or a phrase for the user.
  var waitingFor: String?
  /// Details of why the tasks are waiting, if an operator needs to act.
  var detail: String?
  /// The reason why the coordinator paused the batch.
  var stopReason: String?
  /// How far the batch lagged its requested rate or start time. Set by the submitting command, which alone knows what
  /// was requested.
  var lateMilliseconds: Double?
  /// The most frequent cause of recent failed attempts that are being retried.
  var failing: FailureCause?
  /// The most frequent cause among failed tasks, while the batch is running.
  var leadingError: FailureCause?
  /// The target host that the tasks are waiting for, and why.
  var awaited: (host: String, reason: String)?
  /// The time at which the current backoff or delay ends.
  var until: String?
  /// The number of queued tasks that need a task type, tags or a file store that no node has.
  var unservable = 0
  /// The error that prevents the coordinator from writing results to its journal.
  var journalError: (isDiskFull: Bool, message: String)?
  /// Set while the coordinator's storage limit (`--keep`) keeps it from dispatching tasks.
  var fullStorage: FullStorage?
  /// The priority, if it was changed after submission.
  var priority: Int?
  /// The rate and concurrency limits that were changed after submission. `key` names the tasks that share a limit
  /// (usually by host), and `words` is the limit formatted for display.
  var limits: [(key: String, words: String)] = []
  /// The task types that queued tasks need and that no node supports.
  var missingTypes: [String] = []
  /// Nodes that may have the missing types or tags, but that the coordinator cannot reach.
  var unreachableNodes: [(name: String, cause: String)] = []
  /// How many of the batch's tasks each node has run.
  var nodes: [NodeShare] = []
  var duration: Percentiles?
  /// The coordinator's description of any corruption in the batch's journal.
  var corruption: String?

  struct NodeShare: Equatable {
    let node: String
    let tasks: Int
  }

  /// Percentiles of task duration in milliseconds, as measured on the nodes.
  struct Percentiles: Equatable {
    let p50, p90, p99, max: Double
  }

  /// The state to display. The API reports `running` until a batch ends, even while the batch is paused.
  var shownState: String { state != "running" || !isPaused ? state : isInDoubt ? "in doubt" : "paused" }

  /// Returns nil unless `json` is an object with an `id` and a `state`.
  init?(_ json: JSONValue) {
    guard let tasks = BatchCounts(json) else { return nil }
    self.tasks = tasks
    let value = json.fields
    func count(_ key: String) -> Int { value[key]?.int ?? 0 }
    retried = count("retried")
    hedged = count("hedged")
    added = count("added")
    warnings = WarningCounts(in: json)
    skipped = (value["skipped"]?.members ?? []).map { ($0.key.string, $0.value.int ?? 0) }
    // Sort by descending count, then by ascending reason.
    skipped.sort { ($1.count, $0.reason) < ($0.count, $1.reason) }
    isPaused = value["paused"]?.bool ?? false
    isInDoubt = value["in_doubt"]?.string != nil
    name = value["name"]?.string
    owner = value["owner"]?.string
    ratePerSecond = value["rate_per_s"]?.double
    secondsLeft = added > 0 ? nil : value["eta_s"]?.double
    createdAt = value["created_at"]?.string
    finishedAt = value["finished_at"]?.string
    corruption = value["damage"]?.string
    priority = value["priority"]?.int
    limits = (value["limits"]?.members ?? []).map { ($0.key.string, LimitText.formatted($0.value)) }
    waitingFor = value["waiting_for"]?.string
    detail = value["detail"]?.string
    stopReason = value["stop_reason"]?.string
    failing = value["failing"].map(FailureCause.init)
    leadingError = value["leading_error"].map(FailureCause.init)
    until = value["until"]?.string
    awaited = value["awaited"].map { ($0["host"]?.string ?? "", $0["reason"]?.string ?? "") }
    journalError = value["journal_error"].map { ($0["code"]?.string == "no_space", $0["message"]?.string ?? "") }
    unservable = ["task_type", "where"].compactMap { value["waiting"]?[$0]?.int }.reduce(0, +)
    unreachableNodes = (value["unreachable_nodes"]?.elements ?? []).map {
      ($0["node"]?.string ?? "?", $0["cause"]?.string ?? "?")
    }
    missingTypes = value["missing_task_types"]?.elements?.compactMap(\.string) ?? []
    if !missingTypes.isEmpty { waitingFor = "a node with \(missingTypes.joined(separator: ", "))" }
    if waitingFor == nil, let pools = value["missing_items"]?.elements?.compactMap(\.string), !pools.isEmpty {
      waitingFor = "items in \(pools.joined(separator: ", "))"
    }
    fullStorage = value["storage_full"].map(FullStorage.init)
    if fullStorage != nil { waitingFor = "storage (--keep)" }
    value["nodes"]?.forEachMember { node, tasks in
      if let tasks = tasks.int { nodes.append(NodeShare(node: node.string, tasks: tasks)) }
    }
    duration = value["duration_ms"].flatMap { percentiles in
      func at(_ key: String) -> Double? { percentiles[key]?.double }
      guard let p50 = at("p50"), let p90 = at("p90"), let p99 = at("p99"), let max = at("max") else { return nil }
      return Percentiles(p50: p50, p90: p90, p99: p99, max: max)
    }
  }

  var id: String { tasks.id }
  var state: String { tasks.state }
  var total: Int { tasks.total }
  var ok: Int { tasks.ok }
  var error: Int { tasks.error }
  var cancelled: Int { tasks.cancelled }
  var unknown: Int { tasks.unknown }
  var running: Int { tasks.running }
  var queued: Int { tasks.queued }
  var done: Int { tasks.done }
  var notOK: Int { tasks.notOK }
  var hasEnded: Bool { tasks.hasEnded }
  /// Whether `total` may still rise, because results are adding tasks.
  var isGrowing: Bool { added > 0 && !hasEnded }

  /// The exit code of a command that followed this batch to its end.
  var exitCode: ExitCode { state == "done" && notOK == 0 ? .success : .failed }
}
