import Batch
import JSON
import Job
import Loop
import Messages
import Net
import Tables

/// Reads and validates the whole input of `ignareo run` (table rows, NDJSON lines or one JSON document), and collects
/// the tasks in a `JobInput`. `Preflight` applies the checks that can refuse the job before anything is sent.
struct JobReader {
  private static let maxReportedErrors = 5

  private(set) var tasks: JobInput
  /// The names of the secrets that the tasks use.
  private(set) var usedSecrets: Set<String> = []
  private let input: InputFile
  private let submit: SubmitPlan
  private let cache: CacheFlags?
  private let preflight: Preflight
  private var splitter = LineSplitter()
  /// The number of invalid tasks and the first few messages. Only a dry run validates every task's arguments.
  private var validationErrors: (count: Int, first: [String]) = (0, [])

  init(
    _ input: InputFile, _ job: JobDescription, _ submit: SubmitPlan, _ cache: CacheFlags?, _ preflight: Preflight,
    on loop: EventLoop
  )
    async throws
  {
    tasks = JobInput(job)
    self.input = input
    self.submit = submit
    self.cache = cache
    self.preflight = preflight
    var submission = Submission(conversionOptions: submit.source.conversionOptions, preflight: preflight)
    submission.conversionOptions.digestsRows = job.stateDirectory != nil
    // Identify each task by its input line, before flags are applied. Otherwise a changed flag would make every task
    // look new, and `--resume`, which implies `--only-new`, would send them all again.
    submission.conversionOptions.treatsTasksAsRows = job.emitsResults
    let showsFormat = submit.source.urls.isEmpty
    let source = try await submission.open(input, idColumn: job.idColumn, showsFormat: showsFormat, on: loop)
    if let body = try await source.document()?.body {
      try add(document: JSONValue(trusted: body[...]))
    } else {
      while let piece = try await source.nextLines() { try add(lines: piece, from: source) }
      tasks.dateOrder = source.dateOrder
      tasks.hasFormerHeading = source.hasFormerHeading
    }
    // A newline flushes the last line if it is unterminated.
    try add(lines: [0x0a])
    try finish()
    // Downloads that may get the same file name on different nodes are marked.
    tasks.marksSharedNames = preflight.check(tasks.downloadNames, hasEarlierRows: job.sendsOnlyNew)
    if let files = submit.request.files { try await digestUploads(in: files, on: loop) }
  }

  private mutating func finish() throws(Failure) {
    guard tasks.count > 0 else { throw Failure("\(input.name) contains no tasks") }
    if tasks.hasOnlyFlows, let conflict = submit.request.flowConflict { throw Failure(conflict, status: .usage) }
    if tasks.duplicates > 0 { Terminal.say(Submit.message(duplicates: tasks.duplicates)) }
    if tasks.count > 1, let name = submit.request.save?.singleName {
      throw Failure("--save names one file for \(tasks.count) tasks; for a directory, write \(name)/", status: .usage)
    }
    guard validationErrors.count == 0 else {
      let list = validationErrors.first.joined(separator: "\n  ")
      throw Failure("\(input.name) has \(Quantity.counted(validationErrors.count, "invalid row")):\n  \(list)")
    }
    do { try tasks.finish() } catch { throw failure(error) }
  }

  private mutating func digestUploads(in files: ReadableFiles, on loop: EventLoop) async throws(Failure) {
    var versions = FileVersions(files.stores, on: loop)
    do { try await tasks.digestUploads { try await versions.version(of: $0) } } catch let error as JobError {
      throw failure(error)
    } catch { throw Failure("interrupted; nothing was sent", status: .interrupted) }
  }

  /// - Parameter source: supplies a digest for each line that it generated from a row. Those lines need no validation.
  private mutating func add(lines piece: [UInt8], from source: TaskSource? = nil) throws(Failure) {
    if Task.isCancelled { throw Failure("interrupted; nothing was sent", status: .interrupted) }
    var lines: [(text: ArraySlice<UInt8>, number: Int)] = []
    try? splitter.feed(piece) { lines.append(($0, $1)) }
    // The digests let a rerun recognize each row: by its exact cells, by its cells without spreadsheet formatting, and
    // as an earlier run saw it if that run mistook the first row for headings.
    var digests = (source?.rowDigests ?? []).makeIterator()
    var normalized = (source?.normalizedRows ?? []).makeIterator()
    var former = (source?.formerRows ?? []).makeIterator()
    for (text, number) in lines {
      // A line that was generated from a row has a digest. Any other line comes from the user, and must be a JSON
      // object or blank.
      if let content = digests.next() {
        try add(JSONValue(trusted: text), content: content.hash, normalized.next(), former: former.next())
      } else if let task = try? JSONValue.parse(text), task.kind == .object {
        try add(task)
      } else if text.contains(where: { $0 > 0x20 }) {
        throw Failure("\(input.name), line \(number): is not a JSON object; --skip-invalid runs the other lines")
      }
    }
  }

  private mutating func add(document body: JSONValue) throws(Failure) {
    if let other = body.members?.first(where: { !["name", "tasks", "defaults"].contains($0.key.string) }) {
      throw Failure("\(input.name) has the field '\(other.key.string)', which only `ignareo submit` accepts")
    }
    for (index, task) in (body["tasks"]?.elements ?? []).enumerated() {
      let spec: TaskSpec
      do throws(TaskSpecError) {
        spec = try TaskSpec(
          task, defaults: try body["defaults"].map { value throws(TaskSpecError) in try TaskFields(value) })
      } catch { throw Failure("\(input.name), /tasks/\(index)\(error.pointer): \(error.detail)") }
      try add(JSONValue(trusted: spec.bytes))
    }
  }

  private mutating func add(
    _ task: JSONValue, content: UInt64? = nil, _ normalized: NormalizedRow? = nil,
    former: (content: OnceKey, normalized: NormalizedRow)? = nil
  ) throws(Failure) {
    if Secrets.areUsed(in: task.bytes), let args = task["args"] {
      usedSecrets.formUnion(try submit.secrets.check(usedIn: args.bytes))
    }
    let before = tasks.count
    try cache?.check(task, row: before + 1)
    do { try tasks.add(task, content: content, normalized: normalized, former: former) } catch {
      throw failure(error)
    }
    if tasks.hasWrites || tasks.hasPages, tasks.count > before { try preflight.check(task.bytes) }
    guard submit.source.isDryRun else { return }
    try submit.request.checkFiles(ofTask: task)
    guard let validationError = TaskCheck.validationError(of: task.bytes) else { return }
    validationErrors.count += 1
    if validationErrors.count <= Self.maxReportedErrors {
      validationErrors.first.append("row \(tasks.count): \(validationError)")
    }
  }

  private func failure(_ error: JobError) -> Failure {
    Failure("\(input.name): \(error)", status: Failure(error).status)
  }
}
