import Clockwork
package import Fetch
import Flow
import HTTP
package import JSON
package import Messages
package import Tables

/// All tasks of a job (a resumable command that sends one task for each row of an input file). All are read before any
/// is sent, because checks such as those for duplicate ids and file names need the whole input.
///
/// For a job with state on disk, this type also computes the digests (hashes) with which a rerun of the command
/// recognizes the rows of an earlier run.
///
/// `TaskParts` splits each task into parts, and sorts those into categories called roles: request, credentials, timeout
/// and so on. A write is a task with side effects. A flow is a task with several steps. A row is described if the text
/// of its request is stored in addition to its digest.
package struct JobInput: Sendable {
  typealias Role = TaskParts.Role

  /// The maximum number of read-only requests whose text is stored. The text serves only to show a difference later,
  /// which is not worth a copy of every URL of a large job. From the first write on, all requests are stored.
  private static let maxDescribedReads = 10_000
  private static let maxDescribedBytes = 64 << 10

  let job: JobDescription
  /// The tasks, one per line, with the job's defaults applied.
  let lines = LineFile()
  /// One line for each row: a JSON object with the parts of its request, or an empty line if the request is not stored.
  /// Trailing empty lines are omitted.
  let descriptions = LineFile()
  /// The digests and flags of each row, in input order. Empty unless the job has state on disk.
  private(set) var rows: [InputRow] = []
  /// The digest of all requests and their credentials, in order.
  private(set) var requests = Digest()
  /// Like `requests`, but without the first row. Matches an earlier run that mistook that row for headings.
  private var laterRequests = Digest()
  /// The digest of the first task's type, method and URL origin. A different value suggests a different job.
  private(set) var target = Digest()
  /// The settings that are the same in all tasks, by role.
  private(set) var sharedParts: [Role: JSONValue] = [:]
  /// Whether the input is a file of JSON tasks instead of a table.
  private(set) var isTaskFile = false
  /// Whether any task has `ok_if`, a condition that the response must meet to count as a success.
  private(set) var hasConditions = false
  /// Whether any task starts a paginated request or a crawl.
  package private(set) var hasPages = false
  /// The ids that `--resend` names but that no row has had so far.
  private(set) var unmatchedIDs: Set<String>

  package private(set) var count = 0
  /// Whether any task has side effects or is sent with an idempotency key.
  package private(set) var hasSideEffects = false
  /// Whether any task changes data on a server. Unlike `hasSideEffects`, this includes PUT and DELETE, which are safe
  /// to retry.
  package private(set) var hasWrites = false
  /// Whether any flow has a `wait_until` step.
  package private(set) var hasTimedFlows = false
  package private(set) var hasOnlyFlows = true
  /// Whether results may add child tasks, in which case `count` says nothing about the job's size.
  package private(set) var mayGrow = false
  /// The number of tasks that were dropped because an earlier task has the same `once` (deduplication) key.
  package private(set) var duplicates = 0
  /// Nil if no task sets a timeout.
  package private(set) var longestTimeout: Duration?
  package private(set) var hasUploads = false
  /// Finds downloads that may get the same file name on different nodes. Empty for an in-process run, where all
  /// downloads go to one directory, so the node detects conflicts itself.
  package private(set) var downloadNames = DownloadNames()
  /// Whether to mark the downloads that may get the same file name, by setting `save.shared_names` in their tasks. True
  /// if the cluster supports that option and some download may need it.
  package var marksSharedNames = false
  /// The order of day and month in the input file's dates.
  package var dateOrder = DateOrder()
  /// Whether an earlier run may have taken the first row for headings.
  package var hasFormerHeading = false

  /// The digests that the rows had if an earlier run mistook the first row for headings.
  private var formerHeading = FormerHeading()
  private let defaults: JobDefaults
  private var parts: TaskParts
  /// Recognizes tasks that differ from an earlier one only in URL and id, which saves parsing them.
  private var variants = URLVariants()
  /// The outline (parsed fields) of the task that `variants` compares later tasks with.
  private var model: TaskOutline?
  /// The running digest of all tasks, from which `fingerprint` derives.
  private var tasksDigest = Digest()
  private var onceKeys: Set<OnceKey> = []
  /// The digest of each role in the first task. `digests` has those of the current task.
  private var firstDigests: [Digest] = []
  private var digests = Role.allCases.map { _ in Digest() }
  /// The number of lines in `descriptions`.
  private var describedRows = 0
  /// A buffer that all tasks reuse.
  private var lineBuffer: [UInt8] = []

  package init(_ job: JobDescription) {
    self.job = job
    defaults = JobDefaults(job)
    unmatchedIDs = job.resend.ids
    parts = TaskParts(job)
  }

  var settings: JobSettings { JobSettings(values: sharedParts) }

  /// The digest of the request template (the task into which each row's cells are inserted), without credentials and
  /// settings. A rerun compares it with the stored digest to detect a changed template.
  var template: Digest {
    var parts = parts
    var digest = Digest()
    for task in job.templates {
      let outline = TaskOutline(task.setting("task", to: task["task"] ?? .string("http")))
      parts.forEach(of: outline) { if $0 == .request { digest.insert($1, $2) } }
    }
    return digest
  }

  /// Whether the earlier run that `record` describes had the same requests, apart from a first row that it took for
  /// headings.
  func hasRequests(of record: JobRecord) -> Bool {
    requests == record.requests || hasFormerHeading && laterRequests == record.requests
  }

  var attempts: Int { sharedParts[.attempts]?["attempts"]?.int ?? JobDescription.defaultAttempts }

  /// A digest that is equal for two runs that would submit the same tasks, ignoring their rate or concurrency limit.
  var fingerprint: Digest {
    let flags = "\(job.first ?? -1) \(job.sendsOnlyNew) \(job.idempotencyHeader ?? "") \(job.start?.text ?? "")"
    let digest = tasksDigest.appending(Digest(flags)).appending(job.resend.digest)
    // Append this flag only if it is set, so that fingerprints stored by older releases still match.
    return job.resend.changedFiles ? digest.appending(Digest("changed")) : digest
  }

  /// Adds the task of the next input row.
  ///
  /// - Parameters:
  ///   - content: the digest of the row's cells; nil in a file of tasks.
  ///   - normalized: a digest of the cells that ignores their formatting.
  ///   - former: the digests that the row had if an earlier run mistook the first row for headings. Either all rows
  ///     have them, or none.
  package mutating func add(
    _ json: JSONValue, content: UInt64?, normalized: NormalizedRow? = nil,
    former: (content: OnceKey, normalized: NormalizedRow)? = nil
  ) throws(JobError) {
    let task = outline(of: json)
    // Drop a duplicate here. The coordinator would drop it too, and then results would not match the rows by index.
    if let once = task.once, !onceKeys.insert(OnceKey(once.utf8)).inserted { return duplicates += 1 }
    count += 1
    guard task.type.kind == .string else {
      throw JobError("task \(count) has no \"task\" type; rows need --template or --format rows")
    }
    // A placeholder stands for an invalid row and sends no request, so it needs no idempotency key.
    let hasIdempotencyKey = job.idempotencyHeader != nil && !task.isPlaceholder
    guard !hasIdempotencyKey || task.kind == .http && !task.mayAddTasks else {
      throw .refusal("--idempotency-header needs one request for each row, but row \(count) may send several")
    }
    lineBuffer.removeAll(keepingCapacity: true)
    let wants = defaults.apply(to: task, hasSideEffects: task.hasSideEffects || hasIdempotencyKey, into: &lineBuffer)
    try lines.append(lineBuffer[...])
    hasSideEffects = hasSideEffects || task.hasSideEffects || hasIdempotencyKey
    mayGrow = mayGrow || task.mayAddTasks
    hasTimedFlows = hasTimedFlows || task.hasTimedStep
    hasOnlyFlows = hasOnlyFlows && task.kind == .flow
    hasWrites = hasWrites || hasSideEffects || task.isWrite
    hasConditions = hasConditions || task.hasCondition
    hasPages = hasPages || task.kind == .http && task.mayAddTasks
    if let seconds = task.timeout?.double ?? (task.transfersFile ? FetchLimits.longestTimeout.inSeconds : nil) {
      longestTimeout = max(longestTimeout ?? .zero, .init(secondsClamped: seconds))
    }
    if task.choosesValue || task.kind == .flow, job.coordinator != nil { downloadNames.add(json) }
    guard job.stateDirectory != nil else { return }
    var row = try identify(task, content: content)
    row.shown = wants.shown
    row.fetched = wants.fetched
    row.hasSideEffects = task.hasSideEffects || hasIdempotencyKey
    tasksDigest = tasksDigest.appending(Digest(bits: UInt64(wants.fetched.rawValue)))
    if let normalized, task.isWrite || !job.emitsResults { row.normalized = normalized }
    hasUploads = hasUploads || task.mayUpload && !task.uploads.isEmpty
    rows.append(row)
    if let former { formerHeading.append((Digest(bits: former.content.hash), former.normalized)) }
  }

  /// Parses the task, or reuses the outline in `model` if only the URL and id differ.
  private mutating func outline(of json: JSONValue) -> TaskOutline {
    if let variant = variants.match(json.bytes), var task = model {
      task.adopt(variant, of: json.bytes)
      return task
    }
    let task = TaskOutline(json)
    if variants.adopt(json) { model = task }
    return task
  }

  /// Whether a URL of any task contains these bytes. Headers and bodies do not count.
  package func hasURL(containing text: [UInt8]) throws(JobError) -> Bool {
    let reader = LineFile.Reader(lines)
    while let line = try reader.nextLine() {
      guard line.firstMatch(of: text) != nil else { continue }
      let locations = TaskOutline(JSONValue(trusted: line)).locations
      if locations.contains(where: { $0.bytes.firstMatch(of: text) != nil }) { return true }
    }
    return false
  }

  /// Makes the content of uploaded files a part of their rows' requests. Call it after the last task.
  ///
  /// - Parameter version: returns text that changes with the file's content; nil if the file cannot be read.
  package mutating func digestUploads(version: (StoredFile) async throws -> String?) async throws {
    guard hasUploads else { return }
    let reader = LineFile.Reader(lines)
    for position in rows.indices {
      guard let line = try reader.nextLine() else { return }
      var digest: Digest? = Digest()
      for file in TaskOutline(JSONValue(trusted: line)).uploads {
        digest = try await version(file).flatMap { digest?.appending(Digest($0)) }
      }
      rows[position].files = digest ?? Digest()
      tasksDigest = tasksDigest.appending(rows[position].files)
    }
  }

  /// Computes the row's digests, stores the text of its request if needed, and updates the digests of the whole input.
  private mutating func identify(_ task: TaskOutline, content: UInt64?) throws(JobError) -> InputRow {
    var digests = exchange(&self.digests, with: [])
    defer { self.digests = digests }
    for index in digests.indices { digests[index] = Digest() }
    let isDescribed = (hasWrites || count <= Self.maxDescribedReads) && lineBuffer.count <= Self.maxDescribedBytes
    lineBuffer.removeAll(keepingCapacity: true)
    var description = JSONWriter(appendingTo: exchange(&lineBuffer, with: []))
    description.object { object in
      parts.forEach(of: task) { role, name, value in
        digests[role.rawValue].insert(name, value)
        if isDescribed, role == .request { object.member(String(decoding: name, as: UTF8.self), value) }
      }
    }
    lineBuffer = description.bytes
    if isDescribed {
      // Pad with empty lines for the rows that were not described.
      for _ in exchange(&describedRows, with: count)..<count - 1 { try descriptions.append([]) }
      try descriptions.append(lineBuffer[...])
    }
    if !task.isPlaceholder { compareSettings(of: task, digests) }
    let request = digests[Role.request.rawValue]
    // Two tasks that differ only in their accounts are different rows.
    let authorized = request.appending(digests[Role.credentials.rawValue])
    var row = InputRow(
      content: content.map(Digest.init(bits:)) ?? authorized.appending(task.idAndMeta), request: request)
    row.isNonRepeatable = task.isRepeatable == false
    row.isRead = task.isRead && task.kind == .http
    row.mayAddTasks = task.mayAddTasks
    // Ignored checks have the role `remedies` (settings that fix a failure), so most tasks can skip this parsing.
    if digests[Role.remedies.rawValue] != Digest() { row.ignoredChecks = Waiver.checks(of: task) }
    row.needsResponse = task.hasCondition && !task.isRead && !task.mayAddTasks
    row.idAndMetaHash = UInt32(truncatingIfNeeded: task.idAndMeta.bits)
    if let column = job.idColumn {
      // An empty id has 2 bytes, its quotes.
      if let id = task.id, id.bytes.count > 2 {
        row.id = Digest(id.string ?? id.text)
        row.hasFractionalID = task.isWrite && SpreadsheetNumber(id.bytes.dropFirst().dropLast())?.hasFraction == true
      } else if !task.isPlaceholder {
        throw .refusal("row \(count) has no \(column); --id-column needs a value in every row")
      }
    }
    if !job.resend.ids.isEmpty, let id = task.id?.string, job.resend.ids.contains(id) {
      guard unmatchedIDs.remove(id) != nil else {
        throw .refusal("--resend: several rows have the id \(id); name a unique column with --id-column")
      }
      row.isListedForResend = true
    }
    isTaskFile = content == nil
    requests = requests.appending(authorized)
    if count > 1 { laterRequests = laterRequests.appending(authorized) }
    // The last role, `remedies`, is left out because its parts are also in `other`.
    tasksDigest = digests[...Role.other.rawValue].reduce(tasksDigest) { $0.appending($1) }
      .appending(row.content).appending(row.id).appending(task.idAndMeta).appending(task.scheduling)
    return row
  }

  /// Keeps in `sharedParts` only the roles in which this task agrees with the first one.
  private mutating func compareSettings(of task: TaskOutline, _ digests: [Digest]) {
    guard firstDigests.isEmpty else {
      for role in Role.settings where digests[role.rawValue] != firstDigests[role.rawValue] { sharedParts[role] = nil }
      return
    }
    firstDigests = digests
    for role in Role.settings { sharedParts[role] = parts.object(role, of: task) }
    let url = task.kind == .flow ? FlowOutline(task.args).firstURL : task.args?["url"]?.string
    let method = task.args?["method"]?.string?.uppercased() ?? "GET"
    target = Digest("\(task.type.text) \(method) \(url.flatMap { ParsedURL($0)?.origin } ?? "")")
  }

  /// Checks that the ids are unique. Call it after the last task.
  package mutating func finish() throws(JobError) {
    onceKeys = []
    guard let column = job.idColumn else { return }
    let ids = rows.map(\.id.bits).sorted()
    guard let duplicate = zip(ids, ids.dropFirst()).first(where: { $0 == $1 && $0 != 0 })?.0 else { return }
    let positions = rows.indices.filter { rows[$0].id.bits == duplicate }
    let id = try task(at: positions[0])["id"]?.text ?? ""
    throw .refusal("rows \(positions[0] + 1) and \(positions[1] + 1) both have the \(column) \(id); ids must be unique")
  }

  /// Replaces each row's request digest with the one that `stored` returns, given the task and the current digest. This
  /// lets the rows match the state written by an older release, which computed digests differently.
  mutating func replaceRequests(with stored: (TaskOutline, Digest) -> Digest) throws(JobError) {
    let reader = LineFile.Reader(lines)
    requests = Digest()
    for position in rows.indices {
      guard let line = try reader.nextLine() else { return }
      let task = TaskOutline(JSONValue(trusted: line))
      var credentials = Digest()
      parts.forEach(of: task) { if $0 == .credentials { credentials.insert($1, $2) } }
      rows[position].request = stored(task, rows[position].request)
      let authorized = rows[position].request.appending(credentials)
      if isTaskFile { rows[position].content = authorized.appending(task.idAndMeta) }
      requests = requests.appending(authorized)
    }
  }

  /// Makes the rows in `ledger` (the job's stored state) match the input if an earlier run mistook the first row for
  /// headings.
  mutating func reconcileHeading(with ledger: inout JobLedger) {
    let heading = formerHeading
    heading.reconcile(&ledger, with: &rows, dateOrder: dateOrder)
  }

  /// Returns the task at `position`. This takes linear time, because it reads all earlier tasks.
  func task(at position: Int) throws(JobError) -> JSONValue {
    let reader = LineFile.Reader(lines)
    for _ in 0..<position { _ = try reader.nextLine() }
    return try reader.nextLine().map(JSONValue.init(trusted:)) ?? .null
  }
}
