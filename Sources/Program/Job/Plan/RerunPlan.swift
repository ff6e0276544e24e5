import Clockwork
import Fetch
import Messages
import Tables

/// Compares a job's stored rows with its current input, and decides what a rerun sends. It does no I/O.
///
/// The ledger is the job's stored state. A row's `number` is its index in the ledger, and its `position` is its index
/// in the input (negative if the input lacks it).
///
/// Added tasks are child tasks that results created, such as a crawl's pages. A write is a task with side effects. A
/// reformatted row is one whose cells a spreadsheet has rewritten, such as from `007` to `7`.
struct RerunPlan {
  /// Why the rerun must not send anything.
  enum Refusal: Error, Equatable {
    /// The stored state belongs to a different job.
    case anotherJob
    /// The requests of `count` rows that succeeded or may have taken effect have changed.
    case changed(number: Int, position: Int, count: Int)
    /// Rows that may have taken effect vanished, and others appeared.
    case edited(number: Int, position: Int, count: Int)
    /// A new row may be a vanished row whose cells a spreadsheet has reformatted.
    case ambiguous(number: Int, position: Int)
    /// A new row's id is another spelling of a vanished row's id, but its other cells differ.
    case reformattedID(ReformattedIDs.Match)
    /// Resending the row would repeat the tasks that it added.
    case hasAddedTasks(position: Int)
    /// Rows have left the input, but the later pages of their paginated requests would stay in the output.
    case lostFirstPage(count: Int)
    /// The job has used more id columns than `StoredRow.idColumn` can number.
    case tooManyIDColumns
  }

  /// Facts that come from the stored results and the file system. Rows are identified by their numbers.
  struct Findings {
    /// The rows whose downloaded file no longer exists.
    var missingFiles: Set<Int> = []
    /// The added tasks whose ids `--resend` lists.
    var chosenAddedTasks: Set<Int> = []
    /// The checks (built-in tests, such as for a login page) that caused each stored failure.
    var failedChecks: [Int: CheckSet] = [:]
    /// Detects new rows whose id is a reformatted id of a stored row.
    var reformattedIDs = ReformattedIDs()
    /// The crawled pages whose rows were removed from the input; nil if this kind of job does not drop such pages.
    var orphans: [Int: SiteRows.Fate]?
  }

  private let input: JobInput
  /// The job's record from before this run.
  private let old: JobRecord
  private let findings: Findings
  private let now: Timestamp
  /// The user's choice of rows to resend. If this run continues an interrupted run with the same choice, the chosen
  /// rows are already queued, so only the option to retry failures that had no effect (`safeFailures`) is kept.
  private let resend: JobDescription.Resend
  /// Whether this run repeats the `--resend` selection of an interrupted run.
  private let continuesResend: Bool
  private let hasNewCredentials: Bool
  /// Whether a setting that may fix a failure, such as `verify_tls`, has changed.
  private let hasNewRemedies: Bool
  /// Decides how to treat added tasks, which do not record the input row that led to them. It holds what is true of all
  /// input rows that may add tasks: whether they are all reads, and which checks they all ignore.
  private let parents: (areReads: Bool, waived: CheckSet)
  /// Whether this run uses the same idempotency header as the last one, so that the rows' keys stay valid.
  private let keepsIdempotencyKeys: Bool
  /// All id columns that the job has used.
  private let idColumns: [String]
  /// The 1-based index of this run's id column in `idColumns`; 0 for none.
  private let idColumn: UInt8
  /// Maps each input position to the number of the stored row that it matches, if any.
  private let matching: RowMatching

  /// Whether the job's stored state is discarded before this run. A finished job without side effects starts over,
  /// unless a flag such as `--only-new` asks to continue it.
  static func startsOver(_ ledger: JobLedger, _ input: JobInput) -> Bool {
    // If the user has merely forgotten `--repeatable`, starting over would repeat side effects.
    let lacksFlag = ledger.record.isRepeatable && input.hasSideEffects
    return ledger.record.isFinished && !ledger.hasSideEffects && !lacksFlag && !input.job.continuesFinishedJob
  }

  /// Whether the input is an unrelated job that may replace the stored one. That requires a stored job of successful
  /// repeatable requests, such as PUTs, whose state was kept only in case of a later `--only-new`.
  static func replacesWrites(_ ledger: JobLedger, _ input: JobInput) -> Bool {
    guard ledger.record.isFinished, !ledger.hasSideEffects, !ledger.record.keepsResults, input.count > 0,
      input.target != ledger.record.target, ledger.rows.allSatisfy({ $0.outcome == .ok })
    else { return false }
    return Set(ledger.rows.lazy.map(\.request)).isDisjoint(with: input.rows.lazy.map(\.request))
  }

  /// Whether the command only adds `--ignore-check` or changes `--ok-if` after failed PUTs or DELETEs, which starting
  /// over would resend.
  static func onlyWaivesWrites(_ ledger: JobLedger, _ input: JobInput) -> Bool {
    guard input.requests == ledger.record.requests, ledger.rows.contains(where: { $0.outcome != .ok }) else {
      return false
    }
    let new = input.settings
    let old = ledger.record.settings
    return new.condition != old.condition && input.hasConditions && input.hasWrites
      || new.ignoredChecks != old.ignoredChecks && input.rows.contains { !$0.isRead && !$0.ignoredChecks.isEmpty }
  }

  init(_ ledger: JobLedger, _ input: JobInput, _ findings: Findings, now: Timestamp) throws(Refusal) {
    let job = input.job
    self.input = input
    old = ledger.record
    self.findings = findings
    self.now = now
    continuesResend = old.resend == job.resend.digest
    resend = continuesResend ? JobDescription.Resend(safeFailures: job.resend.safeFailures) : job.resend
    hasNewCredentials = input.settings.differs(in: .credentials, from: old.settings)
    hasNewRemedies = input.settings.differs(in: .remedies, from: old.settings)
    let adding = input.rows.lazy.filter(\.mayAddTasks)
    parents = (
      adding.allSatisfy(\.isRead),
      adding.reduce(adding.first?.ignoredChecks ?? []) { $0.intersection($1.ignoredChecks) }
    )
    keepsIdempotencyKeys = job.idempotencyHeader != nil && job.idempotencyHeader?.lowercased() == old.idempotencyHeader
    var columns = old.idColumns
    let name = job.idColumn?.lowercased()
    if let name, !columns.contains(name) { columns.append(name) }
    guard let column = UInt8(exactly: (name.flatMap(columns.firstIndex) ?? -1) + 1) else { throw .tooManyIDColumns }
    (idColumns, idColumn, matching) = (columns, column, RowMatching(ledger, input, idColumn: column))
    try check(ledger)
  }

  // MARK: Refusing

  /// Throws if the rerun could repeat a side effect, or mix the results of different jobs in one output.
  private func check(_ ledger: JobLedger) throws(Refusal) {
    let rows = ledger.rows
    let hasAddedTasks = rows.contains { $0.flags[.added] }
    // If no row matches, the output may belong to another job. Refuse if the input also has a different target (task
    // type, method and origin), and the stored job may have had side effects.
    if !matching.hasAnyMatch {
      // A cluster may be sending rows that have no result yet.
      let isRunning = old.round?.isDrained == false && old.coordinator != nil && ledger.hasSideEffects
      if input.target != old.target, isRunning || rows.contains(where: { $0.flags[.mayHaveActed] }) {
        throw .anotherJob
      }
      // The added tasks of the old rows would end up in the new output. That is acceptable only with `--only-new`, and
      // only if the target is unchanged or the pages of removed rows can be dropped.
      let isContinued = input.job.sendsOnlyNew && (input.target == old.target || findings.orphans != nil)
      if hasAddedTasks, !isContinued { throw .anotherJob }
    }
    if let (number, position) = matching.ambiguity { throw .ambiguous(number: number, position: position) }
    if let match = findings.reformattedIDs.match(excluding: matching) { throw .reformattedID(match) }
    var changed: (number: Int, position: Int, count: Int)?
    for (position, row) in input.rows.enumerated() {
      guard let number = matching[position] else { continue }
      // Resending a row that has succeeded would add its child tasks a second time.
      if hasAddedTasks, row.isListedForResend, row.mayAddTasks, rows[number].outcome == .ok {
        throw .hasAddedTasks(position: position)
      }
      guard conflicts(rows[number], row, at: position) else { continue }
      changed = (changed?.number ?? number, changed?.position ?? position, (changed?.count ?? 0) + 1)
    }
    if let changed, !input.job.sendsOnlyNew {
      throw .changed(number: changed.number, position: changed.position, count: changed.count)
    }
    // Refuse if a successful row was removed while its later pages, which are added tasks, would stay in the output.
    if hasAddedTasks, input.hasPages, findings.orphans == nil {
      let count = rows.indices.count { !matching.isMatched($0) && rows[$0].position >= 0 && rows[$0].outcome == .ok }
      guard count == 0 else { throw .lostFirstPage(count: count) }
    }
    guard !input.job.sendsOnlyNew, let position = matching.firstNewPosition else { return }
    // A row that may have taken effect has vanished and another is new, so the user may have edited it. The same id
    // column in both runs rules that out.
    let vanished = rows.indices.filter {
      !matching.isMatched($0) && rows[$0].position >= 0 && rows[$0].flags[.mayHaveActed]
        && (idColumn == 0 || rows[$0].idColumn != idColumn)
    }
    if let number = vanished.first { throw .edited(number: number, position: position, count: vanished.count) }
  }

  /// Whether the request has changed for a row that succeeded or may have taken effect, and `--resend` does not cover
  /// the row.
  private func conflicts(_ stored: StoredRow, _ row: InputRow, at position: Int) -> Bool {
    let isSame =
      (stored.request == row.request || matching.reformattedPositions.contains(position)) && stored.hasFiles(of: row)
    return !isSame && stored.isBoundToRequest && !isExplicitlyResent(stored, as: row)
  }

  // MARK: Choosing

  /// Updates stored rows if this run adds or removes `--repeatable`, which declares that the tasks are safe to run
  /// twice.
  private var repeatability: Repeatability { Repeatability(old, input.job) }

  /// Whether the user's flags select this input row for a resend, which includes selecting it because its uploaded
  /// files have changed.
  private func isExplicitlyResent(_ stored: StoredRow, as row: InputRow) -> Bool {
    input.job.resend.changedFiles && !stored.hasFiles(of: row)
      || isExplicitlyResent(stored, isChosen: row.isListedForResend)
  }

  /// Whether the user's flags select the row by its outcome or id. This overload also serves added tasks, which have no
  /// input row.
  ///
  /// - Parameter isChosen: whether `--resend` lists the row's id.
  private func isExplicitlyResent(_ stored: StoredRow, isChosen: Bool) -> Bool {
    if continuesResend { return stored.flags[.queued] }
    return switch stored.outcome {
    case .pending: false
    case .ok: isChosen
    case .unknown: isChosen || resend.unknown
    case .failed, .denied, .invalid, .failedAfterSending: isChosen || resend.failed
    }
  }

  /// Whether the row is resent although the user has not selected it, because doing so cannot repeat a side effect.
  /// That covers a download whose file is missing, and a failure without effect that new settings may fix or that the
  /// command asks to retry. A request that may have taken effect is resent only while its idempotency key is valid.
  private func isSafelyResent(_ stored: StoredRow, _ number: Int, isRead: Bool) -> Bool {
    switch stored.outcome {
    case .pending: false
    case .ok: !stored.flags[.sideEffects] && findings.missingFiles.contains(number)
    case .failed where hasNewRemedies && isRead && !stored.flags[.sideEffects]: true
    case .denied where hasNewCredentials: true
    case .failed, .denied, .invalid: resend.safeFailures || input.job.sendsWhatIsMissing && !stored.flags[.sideEffects]
    case .failedAfterSending: (resend.safeFailures || stored.keyState == .inProgress) && hasLiveKey(stored)
    case .unknown: hasLiveKey(stored)
    }
  }

  /// Whether the remote API should still know the row's idempotency key, and so would deduplicate a resend.
  private func hasLiveKey(_ stored: StoredRow) -> Bool {
    let age = Timestamp(milliseconds: Int64(stored.keyedAt) * 1_000).duration(to: now)
    return keepsIdempotencyKeys && stored.flags[.keyed] && age < JobDescription.idempotencyWindow
  }

  /// Whether the output shows a part of the response that was not stored, and that can be fetched without side effects.
  private func lacksColumns(_ stored: StoredRow, _ row: InputRow) -> Bool {
    let available = stored.fetched.contains(.body) ? stored.fetched.union(.json) : stored.fetched
    return stored.outcome == .ok && !stored.flags[.sideEffects] && row.isRead && !row.mayAddTasks
      && !stored.fetched.isEmpty && !row.shown.isSubset(of: available)
  }

  /// Applies `--ignore-check` to a stored failure. The row becomes a success if only ignored checks caused the failure.
  ///
  /// - Parameter needsResponse: whether `--ok-if` must test the response. None was stored, so the row then stays
  ///   failed.
  private func waive(
    _ checks: CheckSet, for stored: inout StoredRow, _ number: Int, needsResponse: Bool = false,
    _ summary: inout RerunSummary
  ) {
    guard findings.failedChecks[number]?.isSubset(of: checks) == true else { return }
    stored.flags[.queued] = false
    guard needsResponse else {
      stored.outcome = .ok
      summary.waived += 1
      return
    }
    // If the check was wrong, the request was performed.
    stored.outcome = .failedAfterSending
    stored.flags[.mayHaveActed] = stored.flags[.sideEffects]
    summary.untested += 1
  }

  /// Puts the input's rows into the ledger, and queues those that are to be sent again.
  func apply(to ledger: inout JobLedger) -> RerunSummary {
    var summary = RerunSummary(
      matchedByRequest: matching.matchedByRequest, changedSettings: input.settings.changes(since: old.settings))
    summary.hasNewFilters = input.settings.differs(in: .filters, from: old.settings)
    summary.becomesRepeatable = input.job.isRepeatable && !input.hasSideEffects && ledger.hasSideEffects
    for number in ledger.rows.indices {
      update(&ledger.rows[number], number, &summary)
    }
    ledger.rows.reserveCapacity(input.count)
    for (position, row) in input.rows.enumerated() {
      let number = matching[position] ?? ledger.rows.count
      if number == ledger.rows.count { ledger.rows.append(StoredRow()) }
      // An idempotency key derives from the request. Keep it across reformatting while its outcome is unknown.
      if matching.reformattedPositions.contains(position),
        [.inDoubt, .inProgress].contains(ledger.rows[number].keyState)
      {
        ledger.record.preserveIdempotencyKey(
          ofRow: number, reformattedFrom: ledger.rows[number].request, to: row.request)
      }
      update(&ledger.rows[number], number, from: row, at: position, &summary)
    }
    update(&ledger.record)
    count(ledger, in: &summary)
    summary.wasFinished = old.isFinished
    if old.isFinished, !input.job.sendsWhatIsMissing {
      summary.age = Timestamp(rfc3339: old.startedAt)?.duration(to: now)
    }
    return summary
  }

  /// Counts the rows by what this run does with them.
  func count(_ ledger: JobLedger, in summary: inout RerunSummary) {
    summary.toSend = 0
    summary.resent = 0
    summary.repeated = 0
    summary.postponed = 0
    summary.kept = 0
    summary.unsafe = 0
    for row in ledger.rows where row.isInOutput {
      if row.isDue(first: input.job.first) {
        summary.toSend = summary.toSend + 1
        summary.resent = summary.resent + (row.outcome == .pending ? 0 : 1)
        if row.outcome == .ok, row.flags[.mayHaveActed] { summary.repeated += 1 }
      } else if row.isUnfinished {
        summary.postponed += 1
      } else {
        summary.kept += 1
        if row.outcome == .unknown || row.outcome == .failedAfterSending { summary.unsafe += 1 }
      }
    }
  }

  /// Updates a stored row before the input's rows are applied. This handles added tasks and rows that have left the
  /// input.
  private func update(_ stored: inout StoredRow, _ number: Int, _ summary: inout RerunSummary) {
    // A `--resend` that repeats side effects applies only to the command that specified it.
    if stored.flags[.mayHaveActed], !continuesResend { stored.flags[.queued] = false }
    if !keepsIdempotencyKeys { stored.flags[.keyed] = false }
    if stored.flags[.added] || !matching.isMatched(number) {
      repeatability.update(&stored, hasSideEffects: input.hasSideEffects)
    }
    if stored.flags[.added] {
      if let orphans = findings.orphans {
        if orphans[number] == .orphanedOnListedSite, stored.isInOutput { summary.sharedPages += 1 }
        stored.flags[.orphaned] = orphans[number] != nil
      }
      guard stored.isInOutput else { return }
      waive(parents.waived, for: &stored, number, &summary)
      guard stored.outcome != .invalid else { return }
      let isChosen = findings.chosenAddedTasks.contains(number)
      if isExplicitlyResent(stored, isChosen: isChosen) || isSafelyResent(stored, number, isRead: parents.areReads) {
        stored.flags[.queued] = true
      }
    } else if stored.position >= 0, !matching.isMatched(number) {
      stored.position = Int32(StoredRow.absent)
      if stored.outcome != .pending { summary.removed += 1 }
    }
  }

  /// Updates a stored row from its input row, and decides whether to send it again.
  private func update(
    _ stored: inout StoredRow, _ number: Int, from row: InputRow, at position: Int, _ summary: inout RerunSummary
  ) {
    repeatability.update(&stored, hasSideEffects: row.hasSideEffects)
    if stored.outcome == .pending {
      stored.request = row.request
    } else if stored.idAndMetaHash != row.idAndMetaHash {
      // The stored result has an outdated `id` or `meta`, which the output must replace.
      stored.flags[.staleIDOrMeta] = true
    }
    stored.content = row.content
    stored.idAndMetaHash = row.idAndMetaHash
    stored.position = Int32(position)
    if row.id != Digest() {
      stored.id = row.id
      stored.idColumn = idColumn
    }
    stored.normalized = row.normalized.resolved(by: input.dateOrder)
    if stored.files == Digest() { stored.files = row.files }
    let isExplicit = isExplicitlyResent(stored, as: row)
    if matching.reformattedPositions.contains(position), stored.isBoundToRequest, !isExplicit {
      summary.reformatted += 1
      // An API provider may scope its idempotency keys by URL, so a reformatted request is not retried automatically.
      if stored.request != row.request {
        stored.request = row.request
        stored.flags[.keyed] = false
      }
    }
    if stored.hasRequest(of: row), !isExplicit {
      waive(row.ignoredChecks, for: &stored, number, needsResponse: row.needsResponse, &summary)
    }
    if conflicts(stored, row, at: position) {
      stored.flags[.queued] = false
      if !stored.hasFiles(of: row) { summary.changedFiles += 1 }
      if stored.request != row.request { summary.changed += 1 }
    } else if stored.outcome != .pending, position < input.job.first ?? .max,
      !stored.hasRequest(of: row) || isExplicit || isSafelyResent(stored, number, isRead: row.isRead)
        || lacksColumns(stored, row)
    {
      // A row with a result, within the limit of `--first`, is sent again. Its request has changed, the user or a safe
      // retry rule has selected it, or the output needs more of its response.
      stored.flags[.queued] = true
      if isExplicit, !continuesResend { stored.replaceSpentKey() }
    }
  }

  /// Stores this run's digests and flags in the job's record, for the next run to compare with.
  private func update(_ record: inout JobRecord) {
    let job = input.job
    record.requests = input.requests
    record.target = input.target
    record.settings = input.settings
    record.idColumns = idColumns
    record.idempotencyHeader = job.idempotencyHeader?.lowercased()
    record.template = input.template
    record.isRepeatable = job.isRepeatable
    record.resend = job.resend.repeatsEffects ? job.resend.digest : nil
    // An unfinished job keeps its start time if `--at` is unchanged, because a time of day may mean another day by now.
    if record.isFinished || job.start?.text != record.startText {
      record.startText = job.start?.text
      record.startTime = job.start?.time.rfc3339
    }
    record.isFinished = false
    record.keepsResults = record.keepsResults || job.sendsOnlyNew
  }
}
