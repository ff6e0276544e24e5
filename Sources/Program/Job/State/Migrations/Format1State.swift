import Batch
import Fetch
import JSON

/// Reads a job's state directory as an older release wrote it (commit bcc77c34, format 1), and converts it to a
/// `JobLedger`. That format has one digest for all tasks, so its rows can be identified only by an input that begins
/// with the same tasks. A round is one batch of the job.
struct Format1State {
  private(set) var record: JobRecord
  /// The number in the name of the results file, which has one result for each task; nil during the first round.
  let resultsNumber: Int?
  /// The digest of all tasks.
  private let digest: String
  /// The digest of the tasks that succeeded, with which `isCorrection` verifies that only failed rows were edited.
  private let succeeded: String?
  /// Whether the job's tasks are safe to run twice.
  private let isRepeatable: Bool
  /// Whether results have added child tasks.
  private let hasAddedTasks: Bool

  /// Parses `job.json`. Returns nil unless it is a valid file of format 1.
  init?(_ json: JSONValue) {
    guard json["format"]?.int == 1, let digest = json["input"]?.string, let key = json["idempotency_key"]?.string,
      let number = json["round"]?.integer(as: UInt16.self).map(Int.init), let startedAt = json["started_at"]?.string
    else { return nil }
    // `failed`, the number of failed tasks, is present only if the job has finished.
    let failed = json["failed"]?.int
    let grownIn = json["grown_in_round"]?.int
    self.digest = digest
    succeeded = json["succeeded"]?.string
    isRepeatable = json["repeatable"]?.bool == true
    hasAddedTasks = grownIn != nil
    // Results files are numbered by round, starting at 0. An unfinished round has no results file yet, so use that of
    // the previous round, if there is one.
    resultsNumber = failed != nil ? number : number > 0 ? number - 1 : nil
    record = JobRecord(
      id: key, startedAt: startedAt, coordinator: json["coordinator"]?.string, journal: "journal-\(grownIn ?? number)",
      isFinished: failed != nil, isOutputComplete: failed == 0, roundCount: number + 1)
    var round = JobRecord.Round(
      key: key, batch: json["batch"]?.string, limit: json["limit"]?.text ?? "null", isCopied: hasAddedTasks)
    if failed == nil {
      record.round = round
      round.batch = json["retry_of"]?.string
    }
    // Child tasks exist only in their batch, so record its round as the source for retries. If the job finished without
    // failures (`failed == 0`), the older release deleted the batch's journal.
    if hasAddedTasks, failed != 0 { record.sourceRounds = [round] }
  }

  /// Builds the job's stored state in the current format, with rows from the input and their outcomes from `results`.
  /// Throws if the input does not have the job's tasks.
  func ledger(for input: JobInput, results: LineFile?) throws(JobError) -> JobLedger {
    var ledger = JobLedger(record: record)
    // A finished job of repeatable tasks starts over, so it needs no rows.
    if record.isFinished, isRepeatable, !input.job.continuesFinishedJob { return ledger }
    guard let positions = try matchingRows(of: input, results) else {
      throw .refusal(
        "an older version started this job at \(record.startedAt) with other tasks. Repeat that command once with "
          + "--first 0, which sends nothing; after that, rows and credentials may change. \(JobError.freshAdvice)")
    }
    for (position, row) in input.rows[positions].enumerated() {
      var stored = StoredRow(
        content: row.content, request: row.request, position: Int32(position), idAndMetaHash: row.idAndMetaHash,
        flags: .staleIDOrMeta)
      stored.flags[.sideEffects] = row.hasSideEffects
      stored.flags[.nonRepeatable] = row.isNonRepeatable
      stored.flags[.inRound] = results == nil
      ledger.rows.append(stored)
    }
    if let results { try read(results, into: &ledger) }
    // The digest covers these settings, and no others.
    let settings = JobSettings(values: input.sharedParts.filter { $0.key == .credentials || $0.key == .filters })
    ledger.record.settings = settings
    ledger.record.target = input.target
    ledger.record.round?.settings = settings
    for index in ledger.record.sourceRounds.indices { ledger.record.sourceRounds[index].settings = settings }
    if positions.count == input.count { ledger.record.requests = input.requests }
    return ledger
  }

  /// Records each stored result in its row. Results beyond the input's rows belong to child tasks, which get new rows.
  private func read(_ results: LineFile, into ledger: inout JobLedger) throws(JobError) {
    let reader = LineFile.Reader(results)
    let corruption = JobError("the job's stored results are corrupt; \(JobError.freshAdvice)")
    var number = 0
    var offset = 0
    while let line = try reader.nextLine() {
      guard let result = try? JSONValue.parse(line), result["index"]?.int == number else { throw corruption }
      if number == ledger.rows.count {
        ledger.rows.append(StoredRow(flags: isRepeatable ? .added : [.added, .sideEffects]))
      }
      var row = ledger.rows[number]
      row.record(result, at: offset)
      // Only the first round's results (file 0) have their tasks' indexes in the batch. Later rounds renumbered their
      // results.
      if resultsNumber == 0 { row.index = Int32(number) }
      // The open round was retrying the failures that had no effect, so queue those rows.
      if record.round != nil, row.outcome.isHarmlessFailure, !hasAddedTasks || row.outcome != .invalid {
        row.flags.formUnion([.queued, .inRound])
      }
      ledger.rows[number] = row
      number = number + 1
      offset = offset + line.count + 1
    }
    guard number == ledger.rows.count else { throw corruption }
  }

  /// The positions of the input's rows that belong to the stored job; nil if the input does not match the job.
  private func matchingRows(of input: JobInput, _ results: LineFile?) throws(JobError) -> Range<Int>? {
    // Also try without the first row, if the earlier run may have read it as headings.
    for start in 0...(input.hasFormerHeading ? 1 : 0) {
      func tasks() throws(JobError) -> LineFile.Reader {
        let reader = LineFile.Reader(input.lines)
        for _ in 0..<start { _ = try reader.nextLine() }
        return reader
      }
      if let count = try matchingPrefix(of: tasks(), input.job) { return start..<start + count }
      if input.job.resend.safeFailures, try isCorrection(tasks(), of: results) { return start..<input.count }
    }
    return nil
  }

  /// The number of leading tasks whose digest equals the stored one; nil if there is no such prefix.
  private func matchingPrefix(of tasks: LineFile.Reader, _ job: JobDescription) throws(JobError) -> Int? {
    var sum = BodyDigest()
    var count = 0
    sum.update(ArraySlice((job.saveLocation ?? "").utf8))
    while let task = try tasks.nextLine() {
      Self.add(JSONValue(trusted: task), to: &sum)
      count += 1
      if sum.text == digest { return count }
    }
    return nil
  }

  /// Whether the input differs only in rows that had failed, which that release allowed with `--retry-failed`.
  private func isCorrection(_ tasks: LineFile.Reader, of results: LineFile?) throws(JobError) -> Bool {
    guard let succeeded, let results else { return false }
    let reader = LineFile.Reader(results)
    var sum = BodyDigest()
    while let task = try tasks.nextLine() {
      guard let result = try reader.nextLine().flatMap({ try? JSONValue.parse($0) }) else { return false }
      if result["status"]?.isString("ok") == true { Self.add(JSONValue(trusted: task), to: &sum) }
    }
    return try reader.nextLine() == nil && sum.text == succeeded
  }

  /// Adds a task to the digest exactly as the older release did. Its digest omitted settings and a flow's `overrides`.
  private static func add(_ task: JSONValue, to sum: inout BodyDigest) {
    sum.update(ArraySlice("\n\(task["task"]?.string ?? "")".utf8))
    guard let args = task["args"] else { return }
    if FetchKind(task: task) == .flow, let last = args.members?.last, last.key == FlowOverrides.name {
      // Hash the arguments without that last member. The two dropped bytes are its comma and opening quote.
      return sum.update(args.bytes[..<last.key.raw.startIndex].dropLast(2) + "}".utf8)
    }
    guard FetchKind(task: task) == .http else { return sum.update(args.bytes) }
    args.forEachMember { key, value in
      guard !["want", "proxy", "timeout_s", "max_body_bytes", "ignore_checks", "ok_if"].contains(key.string) else {
        return
      }
      sum.update(ArraySlice("\n\(key.string):".utf8))
      if key == "save", value["job"] != nil { return sum.update(value.setting("job", to: nil).bytes) }
      guard key == "next", value.kind == .object else { return sum.update(value.bytes) }
      for name in ["by", "while", "max_pages"] { sum.update((value[name] ?? .null).bytes) }
    }
  }
}
