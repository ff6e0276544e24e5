import JSON

/// The contents of `job.json`: a job's stored state, apart from its rows (one for each task). A job is a resumable
/// command that sends a task for each row of an input file.
///
/// An added task is a child task that a result created.
struct JobRecord: Equatable, Sendable {
  /// One batch of a job, from before its submission until its results are stored.
  struct Round: Equatable, Sendable {
    /// The submission's idempotency key. It is stored before the submission, so that the batch can be found after a
    /// crash.
    var key: String
    /// The batch's id; nil until the submission has returned.
    var batch: String?
    /// A digest of all tasks of the run that submitted the batch; nil if an older release stored the job.
    var fingerprint: Digest?
    /// The tasks' rate or concurrency limit, as JSON.
    var limit: String
    var settings = JobSettings()
    /// Whether the tasks are copies from an earlier batch, in the order that they had there.
    var isCopied = false
    /// The kernel's boot id when the in-process node last wrote its attempt log, which records the tasks that it has
    /// sent. The log is not synced, so it is unreliable if the boot id has changed since.
    var boot: String?
    /// Whether the batch was suspended with no task in flight and its attempt log synced.
    var isDrained = false
    /// Whether the job has canceled the batch, to send the remaining tasks with other settings.
    var isSuperseded = false
    /// Whether the batch was restored from an older copy of the coordinator's data, so that its queued tasks may have
    /// been sent.
    var isStale = false
    /// By row number, the changed requests of rows that may have taken effect. A row keeps its old request as long as
    /// it keeps that request's result.
    var changedRequests: [Int: Digest] = [:]
    /// Like `changedRequests`, for the content of the rows' uploaded files.
    var changedFiles: [Int: Digest] = [:]
  }

  var id: String
  /// When the job began or started over, in RFC 3339.
  var startedAt: String
  /// The cluster's address; nil if the job runs in process.
  var coordinator: String?
  /// The name of the in-process coordinator's journal directory.
  var journal = "journal-0"
  var isFinished = false
  /// Whether the job has run with `--only-new`, in which case its state is kept when it succeeds.
  var keepsResults = false
  /// Whether the latest run had `--repeatable`.
  var isRepeatable = false
  /// Whether the output file is empty, or has a successful result for every row of the run that wrote it.
  var isOutputComplete = false
  // What the latest run sent. A rerun compares these fields with its own input to find what has changed.
  /// The digest of all requests and their credentials in the latest run's input.
  var requests = Digest()
  /// The digest of the first task's type, method and URL origin.
  var target = Digest()
  /// The digest of the request template, without credentials and settings.
  var template: Digest?
  /// Digests of the settings that all tasks share, such as the timeout.
  var settings = JobSettings()
  /// The lowercased names of all input columns that the job has used for row ids.
  var idColumns: [String] = []
  /// The lowercased name of the HTTP header that carries each request's idempotency key, if any.
  var idempotencyHeader: String?
  /// The `--at` flag as it was typed, and the time that it means in RFC 3339.
  var startText: String?
  var startTime: String?
  /// A digest of the `--resend` selection whose rows are queued. Repeating an interrupted command must not queue them
  /// again.
  var resend: Digest?
  /// How many rounds the job has opened. It also numbers the files of the current round.
  var roundCount = 0
  /// The round whose results are not stored yet.
  var round: Round?
  /// The rounds that have ended since results first added tasks. An added task exists only in its batch, so a retry
  /// copies it from one of these rounds.
  var sourceRounds: [Round] = []
  /// The ids of the cluster's batches that hold the tasks of unsuccessful rows, keyed by `StoredRow.batch`. A rerun
  /// checks whether another client has retried those tasks.
  var batches: [UInt32: String] = [:]
  /// The ids of batches that held tasks of unsuccessful rows before a retry moved the tasks to another batch, oldest
  /// first. An operator can still retry these older batches.
  var formerBatches: [String] = []
  /// For each row whose cells a spreadsheet has reformatted, the original request, from which its idempotency key
  /// derives. The dictionary's key is a digest of the row's number and its new request.
  private(set) var keyRequests: [Digest: Digest] = [:]
  /// The rounds whose batches the coordinator has lost. Each run looks for those batches again, in case they were
  /// restored.
  var missingRounds: [Round] = []
  /// The settings that an older release included in some rows' request digests; nil until `Format2Digests` has
  /// looked for them.
  var digestedSettings: [JSONValue]? = []

  /// Returns the digest from which the row's idempotency key derives: `request`, unless the row was reformatted.
  func keyRequest(ofRow number: Int, _ request: Digest) -> Digest {
    keyRequests[request.appending(Digest(bits: UInt64(number)))] ?? request
  }

  /// Preserves the idempotency key of a row whose request changed only because a spreadsheet reformatted its cells.
  mutating func preserveIdempotencyKey(ofRow number: Int, reformattedFrom old: Digest, to new: Digest) {
    keyRequests[new.appending(Digest(bits: UInt64(number)))] = keyRequest(ofRow: number, old)
  }
}

extension JobRecord {
  init?(_ json: JSONValue) {
    guard let id = json["id"]?.string, let startedAt = json["started_at"]?.string,
      let journal = json["journal"]?.string, !journal.contains("/"), let requests = Digest(json: json["requests"]),
      let target = Digest(json: json["target"]), let rounds = json["rounds"]?.integer(as: UInt32.self),
      let sourceRounds = json["origins"]?.elements
    else { return nil }
    self.init(
      id: id, startedAt: startedAt, coordinator: json["coordinator"]?.string, journal: journal,
      isFinished: json["finished"]?.bool == true, keepsResults: json["keeps_results"]?.bool == true,
      isOutputComplete: json["output_complete"]?.bool == true,
      requests: requests, target: target, settings: JobSettings(json: json["settings"]),
      idColumns: json["id_columns"]?.elements?.compactMap(\.string) ?? [],
      idempotencyHeader: json["idempotency_header"]?.string, startText: json["at"]?.string,
      startTime: json["start_at"]?.string, resend: Digest(json: json["resend"]), roundCount: Int(rounds),
      round: json["round"].flatMap(Round.init), sourceRounds: sourceRounds.compactMap(Round.init),
      digestedSettings: json["digested_settings"]?.elements)
    template = Digest(json: json["template"])
    isRepeatable = json["repeatable"]?.bool == true
    formerBatches = json["former_batches"]?.elements?.compactMap(\.string) ?? []
    json["key_requests"]?.forEachMember { key, request in
      if let row = Digest(json: .string(key.string)) { keyRequests[row] = Digest(json: request) }
    }
    missingRounds = json["missing"]?.elements?.compactMap(Round.init) ?? []
    json["batches"]?.forEachMember { key, id in
      if let number = UInt32(key.string) { batches[number] = id.string }
    }
    // Reject the record if any round could not be parsed.
    guard self.sourceRounds.count == sourceRounds.count, (round == nil) == (json["round"] == nil) else { return nil }
  }

  func write(into object: inout JSONWriter) {
    object.member("id", id)
    object.member("started_at", startedAt)
    object.member("coordinator", ifPresent: coordinator)
    object.member("journal", journal)
    object.member("finished", isFinished)
    object.member("keeps_results", keepsResults)
    object.member("repeatable", isRepeatable)
    object.member("output_complete", isOutputComplete)
    object.member("requests", requests.text)
    object.member("target", target.text)
    object.member("settings", settings.json)
    object.member("id_columns", idColumns)
    object.member("idempotency_header", ifPresent: idempotencyHeader)
    object.member("at", ifPresent: startText)
    object.member("start_at", ifPresent: startTime)
    object.member("resend", ifPresent: resend?.text)
    object.member("rounds", roundCount)
    object.member("round", ifPresent: round?.json)
    object.array("origins") { for origin in sourceRounds { $0.value(origin.json) } }
    object.object("batches") { for (number, id) in batches { $0.member(String(number), id) } }
    object.member("template", ifPresent: template?.text)
    object.member("former_batches", formerBatches)
    object.object("key_requests") { for (row, request) in keyRequests { $0.member(row.text, request.text) } }
    object.array("missing") { for round in missingRounds { $0.value(round.json) } }
    if let digestedSettings { object.array("digested_settings") { for each in digestedSettings { $0.value(each) } } }
  }
}

extension JobRecord.Round {
  fileprivate init?(_ json: JSONValue) {
    guard let key = json["key"]?.string, let limit = json["limit"]?.string else { return nil }
    self.init(
      key: key, batch: json["batch"]?.string, fingerprint: Digest(json: json["fingerprint"]), limit: limit,
      settings: JobSettings(json: json["settings"]), isCopied: json["copied"]?.bool == true, boot: json["boot"]?.string,
      isDrained: json["drained"]?.bool == true, isSuperseded: json["superseded"]?.bool == true,
      isStale: json["stale"]?.bool == true)
    json["changed"]?.forEachMember { key, value in
      if let number = Int(key.string) { changedRequests[number] = Digest(json: value) }
    }
    json["changed_files"]?.forEachMember { key, value in
      if let number = Int(key.string) { changedFiles[number] = Digest(json: value) }
    }
  }

  fileprivate var json: JSONValue {
    .object {
      $0.member("key", key)
      $0.member("batch", ifPresent: batch)
      $0.member("fingerprint", ifPresent: fingerprint?.text)
      $0.member("limit", limit)
      $0.member("settings", settings.json)
      $0.member("copied", isCopied)
      $0.member("boot", ifPresent: boot)
      $0.member("drained", isDrained)
      $0.member("superseded", isSuperseded)
      $0.member("stale", isStale)
      $0.object("changed") { for (number, request) in changedRequests { $0.member(String(number), request.text) } }
      $0.object("changed_files") { for (number, files) in changedFiles { $0.member(String(number), files.text) } }
    }
  }
}
