import Batch
import Clockwork
import Fetch
import JSON

/// Opens a job's next round (one batch of the job): chooses its rows, and builds the request for its batch.
///
/// The ledger is the job's stored state, with a numbered row for each task. A row is due if this run must send it.
///
/// Added tasks are child tasks that results created. They are stored only in the batches of earlier rounds, called
/// source rounds. To resend them, the job asks the coordinator to retry copies of them.
struct RoundBuilder {
  /// Keeps the body of a retry under 1 MiB.
  private static let maxCopiesPerRound = 100_000

  let input: JobInput
  let now: Timestamp

  private var job: JobDescription { input.job }

  /// Opens the round in the ledger, and returns its request. The input's rows go first. Later rounds take the added
  /// tasks of one earlier batch at a time.
  ///
  /// - Parameter key: the submission's idempotency key.
  func open(in ledger: inout JobLedger, key: String, results: LineFile) throws(JobError) -> BatchRequest {
    let sourceRounds = ledger.record.sourceRounds
    var due = ledger.rows.indices.filter { ledger.rows[$0].isDue(first: job.first) }
    var round = JobRecord.Round(
      key: key, fingerprint: input.fingerprint, limit: job.limit.text, settings: input.settings)
    // An added task is selected by its index in its batch. That index is negative (unknown) in some jobs that an older
    // release stored.
    let lacksIndexes = due.contains { ledger.rows[$0].flags[.added] && ledger.rows[$0].index < 0 }
    var request: BatchRequest
    if let last = sourceRounds.last, lacksIndexes {
      // Individual tasks cannot be selected, so retry all of the last batch's failures that are safe to resend.
      try narrowToResendable(&due, in: &ledger)
      round.isCopied = true
      round.limit = last.limit
      round.settings = last.settings
      request = BatchRequest(tasks: .resendable(from: last.batch ?? ""), key: key)
    } else if due.allSatisfy({ ledger.rows[$0].flags[.added] }) {
      // Only added tasks are due. Copy those that are in the same source round as the first one.
      let number = ledger.rows[due[0]].sourceRound
      guard let sourceRound = sourceRounds.dropFirst(Int(number)).first else {
        throw .refusal("the tasks that results added to this job are no longer stored; \(JobError.freshAdvice)")
      }
      due = Array(due.filter { ledger.rows[$0].sourceRound == number }.prefix(Self.maxCopiesPerRound))
      round.isCopied = true
      round.limit = sourceRound.limit
      let body = retryBody(due.map { Int(ledger.rows[$0].index) }, from: sourceRound, of: ledger.record)
      request = BatchRequest(
        tasks: .copies(from: sourceRound.batch ?? "", body), key: key, inherits: sourceRounds.last?.batch)
    } else {
      // Input rows are due. Submit them as new tasks, and leave any added tasks for a later round.
      due = ledger.inputOrder.filter { ledger.rows[$0].isDue(first: job.first) }
      let links = link(&due, in: ledger)
      for number in due { prepare(&ledger.rows[number], number, for: &round) }
      try storeRequestTexts(&ledger, in: results)
      request = BatchRequest(
        tasks: .lines(try lines(of: ledger, results: results)), key: key, inherits: sourceRounds.last?.batch,
        links: links)
    }
    for number in due { ledger.rows[number].flags[.inRound] = true }
    if ledger.record.startTime != job.start?.time.rfc3339 { request.earlierStart = ledger.record.startTime }
    request.isFirstRound = ledger.record.roundCount == 0
    request.isRetry = due.allSatisfy { ledger.rows[$0].outcome != .pending }
    ledger.record.round = round
    ledger.record.coordinator = job.coordinator
    ledger.record.roundCount += 1
    return request
  }

  /// Returns the links that record on the coordinator which earlier task each row retries. If one batch cannot record
  /// all links, the remaining rows are removed from `due` and left for a later round.
  private func link(_ due: inout [Int], in ledger: JobLedger) -> [RetryLink] {
    guard job.coordinator != nil else { return [] }
    let batches = ledger.record.batches.compactMapValues { UUIDv7($0) }
    var builder = RetryLink.Builder()
    let firstUnlinked = due.indices.first { target in
      let row = ledger.rows[due[target]]
      return batches[row.batch].map { !builder.add(Int(row.index), of: $0, as: target) } ?? false
    }
    due = Array(due.prefix(firstUnlinked ?? .max))
    return builder.links
  }

  /// Restricts the round to what can be retried without indexes, which is all of a batch's failures that
  /// are safe to resend, and no subset.
  private func narrowToResendable(_ due: inout [Int], in ledger: inout JobLedger) throws(JobError) {
    for number in due where ledger.rows[number].outcome == .invalid { ledger.rows[number].flags[.queued] = false }
    due.removeAll { ledger.rows[$0].outcome == .invalid }
    let resendable = ledger.rows.indices.filter { [.failed, .denied].contains(ledger.rows[$0].outcome) }
    // A row with a negative position is not in the input, so it has no current request to compare.
    let isUnchanged = due.allSatisfy {
      ledger.rows[$0].position < 0 || ledger.rows[$0].request == input.rows[Int(ledger.rows[$0].position)].request
    }
    guard due == resendable, isUnchanged else {
      throw .refusal(
        "an older version has the tasks that results added to this job, and can only rerun them with the same input "
          + "and --retry-failed. Put new rows into a job with another --output")
    }
  }

  /// The body of a retry request for these tasks of an earlier batch. It amends their settings to those of the current
  /// input.
  private func retryBody(_ indexes: [Int], from sourceRound: JobRecord.Round, of record: JobRecord) -> JSONValue {
    var amendment = sourceRound.settings.amendment(to: input.sharedParts)
    // The batch's context holds a crawl's filters. Send the current filters if any source round had different ones.
    // Checking only one round is not enough, because a round may have inherited outdated filters from an earlier one,
    // if it began with new rows of the crawl and all of those failed.
    amendment.context =
      record.sourceRounds.lazy.compactMap { $0.settings.amendment(to: input.sharedParts).context }.first
    if let cache = amendment.args?[CacheArgument.name], !cache.isNull {
      amendment.setArgument(CacheArgument.name, to: CacheArgument.setting(since: record.startedAt, in: cache))
    }
    return .object {
      $0.array("indexes") { for index in indexes.sorted() { $0.int(index) } }
      $0.member("amend", amendment.json)
      $0.member("amend_args", ifPresent: amendment.args)
    }
  }

  /// Updates a stored row from its input row before it is sent. A row that may have taken effect keeps its old request
  /// and file digests until a new result arrives, so the round holds the new ones.
  private func prepare(_ stored: inout StoredRow, _ number: Int, for round: inout JobRecord.Round) {
    let row = input.rows[Int(stored.position)]
    if !stored.hasFiles(of: row) { stored.replaceSpentKey() }
    // Restart the idempotency key's lifetime, unless the remote API may have seen the key already.
    if !stored.flags[.keyed] || !stored.flags[.mayHaveActed] {
      stored.keyedAt = UInt32(clamping: now.milliseconds / 1_000)
    }
    stored.fetched = row.fetched
    stored.flags[.inRound] = true
    stored.flags[.sideEffects] = row.hasSideEffects || stored.flags[.mayHaveActed]
    stored.flags[.nonRepeatable] = row.isNonRepeatable
    stored.flags[.keyed] = job.idempotencyHeader != nil && row.hasSideEffects
    if stored.files != row.files, stored.flags[.mayHaveActed] {
      round.changedFiles[number] = row.files
    } else {
      stored.files = row.files
    }
    if stored.request != row.request, stored.flags[.mayHaveActed] { return round.changedRequests[number] = row.request }
    // Discard the stored text of the request if it may be outdated, so that `storeRequestTexts` stores it again.
    if stored.request != row.request || stored.outcome == .pending { stored.requestOffset = StoredRow.absent }
    stored.request = row.request
  }

  /// Stores the text of the round's requests, so that a later run can show what has changed.
  private func storeRequestTexts(_ ledger: inout JobLedger, in results: LineFile) throws(JobError) {
    let descriptions = LineFile.Reader(input.descriptions)
    for number in ledger.inputOrder {
      guard let line = try descriptions.nextLine() else { return }
      guard !line.isEmpty, ledger.rows[number].flags[.inRound],
        ledger.rows[number].requestOffset < 0,
        ledger.rows[number].request == input.rows[Int(ledger.rows[number].position)].request
      else { continue }
      ledger.rows[number].requestOffset = results.byteCount
      try results.append(line)
    }
  }

  // MARK: Tasks

  /// Returns the tasks to submit, one per line, for the input's rows that are in the round.
  ///
  /// - Parameter results: the job's results file, which has the file names of earlier downloads.
  func lines(of ledger: JobLedger, results: LineFile? = nil) throws(JobError) -> LineFile {
    let order = ledger.inputOrder
    let record = ledger.record
    var names = input.downloadNames
    if input.marksSharedNames, let reader = results.map({ LineFile.Reader($0) }) {
      // Rows that have left the input (a negative position) still have their downloaded files, whose names may
      // conflict.
      for row in ledger.rows where row.position < 0 && row.outcome == .ok && row.resultOffset >= 0 {
        if let result = try? JSONValue.parse(reader.line(at: row.resultOffset)) { names.add(earlier: result) }
      }
    }
    let includes = { ledger.rows[order[$0]].flags[.inRound] }
    return try lines(since: record.startedAt, startTime: record.startTime, names: names, includes: includes) {
      let generation = ledger.rows[order[$0]].keyGeneration
      // An API provider rejects a known idempotency key with different parameters, so a corrected row needs a new key.
      let request = record.keyRequest(ofRow: order[$0], input.rows[$0].request)
      return "\(record.id) \(order[$0]) \(request.text)\(generation == 0 ? "" : " \(generation)")"
    }
  }

  /// Returns the input's tasks with their start time, cache time and idempotency key applied. A download whose file
  /// name another download also uses is marked with `save.shared_names`.
  ///
  /// - Parameters:
  ///   - since: when the job began or started over, in RFC 3339.
  ///   - includes: whether to include the row at an input position.
  ///   - keySeed: returns the text that makes the idempotency key of the row at an input position unique.
  func lines(since: String, startTime: String?, names: DownloadNames, includes: (Int) -> Bool, keySeed: (Int) -> String)
    throws(JobError) -> LineFile
  {
    // The tasks already have the time to which `--at` resolves in this run, so override it only if it differs.
    let startTime = startTime == job.start?.time.rfc3339 ? nil : startTime
    let marks = input.marksSharedNames && names.sharedPath != nil
    let isUnchanged = startTime == nil && job.idempotencyHeader == nil && !marks && job.cacheMode == nil
    if isUnchanged, (0..<input.count).allSatisfy(includes) { return input.lines }
    let tasks = LineFile.Reader(input.lines)
    let lines = LineFile()
    for position in 0..<input.count {
      guard let line = try tasks.nextLine(), includes(position) else { continue }
      var task = JSONValue(trusted: line)
      if marks { task = names.marked(task) ?? task }
      if let startTime { task = task.setting("start_at", to: .string(startTime)) }
      if job.cacheMode != nil { task = withCacheTime(task, since: since) }
      if let name = job.idempotencyHeader {
        task = IdempotencyKey(seed: keySeed(position)).added(to: task, header: name, expires: job.coordinator != nil)
      }
      try lines.append(task.bytes)
    }
    return lines
  }

  /// Adds the job's start time to the task's `cache` argument. The time is not part of the input, whose fingerprint
  /// must be the same in each run of the job.
  private func withCacheTime(_ task: JSONValue, since: String) -> JSONValue {
    guard let args = task["args"], let cache = args[CacheArgument.name], FetchKind(task: task) == .http else {
      return task
    }
    let dated = args.setting(CacheArgument.name, to: CacheArgument.setting(since: since, in: cache))
    // Offline tasks read only the cache, so they need no rate or concurrency limit.
    return (job.cacheMode == .offline ? task.setting("limit", to: nil) : task).setting("args", to: dated)
  }
}
