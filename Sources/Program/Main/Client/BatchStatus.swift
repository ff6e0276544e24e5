import JSON
import Messages

/// What `GET /batches/{id}` says, as far as people are shown it. A field that is missing counts as nothing.
struct BatchStatus {
  var id = ""
  var name: String?
  var owner: String?
  var state = ""
  var isPaused = false
  var isInDoubt = false
  var total = 0
  /// How many of `total` were added by results.
  var added = 0
  /// Tasks that results did not add, the most frequent reason first.
  var skipped: [(reason: String, count: Int)] = []
  var ok = 0
  var error = 0
  var cancelled = 0
  var unknown = 0
  var running = 0
  var queued = 0
  var retried = 0
  var hedged = 0
  /// Complete only in the batch's summary: a restarted coordinator counts from zero here.
  var warnings = WarningCounts()
  /// What this command noticed while it wrote the results.
  var outputWarnings = WarningCounts()
  /// Known only to an embedded run.
  var downloadedBytes = 0
  var ratePerSecond: Double?
  /// Nil once results have added tasks: the estimate covers only the tasks known so far.
  var secondsLeft: Double?
  var createdAt: String?
  var finishedAt: String?
  var waitingFor: String?
  /// What keeps its tasks waiting, where an operator has to act.
  var detail: String?
  /// Why the coordinator has paused it.
  var stopReason: String?
  /// How far it fell behind its rate or its start time. Only its submitter knows what was asked for.
  var lateMilliseconds: Double?
  /// The most frequent cause of recent attempts that failed and are retried.
  var failing: FailureCause?
  /// That of failed tasks, while the batch runs.
  var leadingError: FailureCause?
  var awaited: (host: String, reason: String)?
  /// When a backoff or a delay ends.
  var until: String?
  /// Queued tasks whose type, tags or store no node has.
  var unservable = 0
  /// Why results cannot be stored.
  var journalError: (isDiskFull: Bool, message: String)?
  var fullStorage: FullStorage?
  /// What was changed since the batch began.
  var priority: Int?
  var limits: [(key: String, words: String)] = []
  /// Types of waiting tasks that no node has.
  var missingTypes: [String] = []
  /// Nodes that may have those types or tags, but that the coordinator cannot reach.
  var unreachableNodes: [(name: String, cause: String)] = []
  var nodes: [NodeShare] = []
  var duration: Percentiles?
  /// What of it the coordinator's disk has lost, in its words.
  var damage: String?

  struct NodeShare: Equatable {
    let node: String
    let tasks: Int
  }

  /// Milliseconds on a node, over the tasks that ended there.
  struct Percentiles: Equatable {
    let p50, p90, p99, max: Double
  }

  /// The API's `state` is `running` until a batch ends.
  var shownState: String { state != "running" || !isPaused ? state : isInDoubt ? "in doubt" : "paused" }

  /// Nil for what is no batch: an object with an id and a state.
  init?(_ json: JSONValue) {
    let value = json.fields
    guard let id = value["id"]?.string, let state = value["state"]?.string else { return nil }
    (self.id, self.state) = (id, state)
    func count(_ key: String) -> Int { value[key]?.int ?? 0 }
    (total, ok, error) = (count("total"), count("ok"), count("error"))
    (cancelled, unknown, running) = (count("cancelled"), count("unknown"), count("running"))
    (queued, retried, hedged) = (count("queued"), count("retried"), count("hedged"))
    (added, warnings) = (count("added"), WarningCounts(in: json))
    skipped = (value["skipped"]?.members ?? []).map { ($0.key.string, $0.value.int ?? 0) }
    skipped.sort { ($1.count, $0.reason) < ($0.count, $1.reason) }
    (isPaused, isInDoubt) = (value["paused"]?.bool ?? false, value["in_doubt"]?.string != nil)
    (name, owner) = (value["name"]?.string, value["owner"]?.string)
    ratePerSecond = value["rate_per_s"]?.double
    secondsLeft = added > 0 ? nil : value["eta_s"]?.double
    createdAt = value["created_at"]?.string
    finishedAt = value["finished_at"]?.string
    damage = value["damage"]?.string
    priority = value["priority"]?.int
    limits = (value["limits"]?.members ?? []).map { ($0.key.string, LimitText.words($0.value)) }
    waitingFor = value["waiting_for"]?.string
    (detail, stopReason) = (value["detail"]?.string, value["stop_reason"]?.string)
    failing = value["failing"].map(FailureCause.init)
    (leadingError, until) = (value["leading_error"].map(FailureCause.init), value["until"]?.string)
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

  /// A cancelled batch has ended once its last task has.
  var hasEnded: Bool { state != "running" && running == 0 && queued == 0 }
  var isGrowing: Bool { added > 0 && !hasEnded }
  var done: Int { ok + notOK }
  /// Ended, and not as the submitter wished.
  var notOK: Int { error + cancelled + unknown }

  /// The contract's exit status for a batch that was followed to its end.
  var exitCode: ExitCode { state == "done" && notOK == 0 ? .well : .failed }
}
