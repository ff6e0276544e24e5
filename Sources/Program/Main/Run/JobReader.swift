import Batch
import JSON
import Job
import Loop
import Messages
import Tables

/// Turns the input of `run` into a `JobInput`.
struct JobReader {
  private static let reportedFaults = 5

  private(set) var tasks: JobInput
  /// The names of the secrets that the tasks use.
  private(set) var usedSecrets: Set<String> = []
  private let input: InputFile
  private let submit: SubmitPlan
  private let preflight: Preflight
  private var splitter = AnswerLines()
  private var lineNumber = 0
  /// Only a dry run checks the arguments of every task.
  private var faults: (count: Int, first: [String]) = (0, [])

  init(_ input: InputFile, _ job: JobDescription, _ submit: SubmitPlan, _ preflight: Preflight, on loop: EventLoop)
    async throws(Failure)
  {
    (tasks, self.input, self.submit, self.preflight) = (JobInput(job), input, submit, preflight)
    let file = SubmissionFile(input)
    let made = try await MadeTasks(file, order(of: file, job, on: loop), named: input.name, preflight, on: loop)
    try preflight.checkBodyFiles(against: made)
    if let made {
      if let note = made.note, submit.source.urls.isEmpty { Terminal.say("\(Table.printable(input.name)): \(note)") }
      if let document = try await made.document() {
        try add(document: document)
      } else {
        while let piece = try await made.next() { try add(lines: piece, madeBy: made) }
        try made.checkCount()
        tasks.dateOrder = made.dateOrder
      }
    } else if try Submission.form(of: file.name, head: file.text) == .document {
      try await file.read(on: loop) { $0.count > Submission.documentLimit }
      guard file.text.count <= Submission.documentLimit else { throw Submission.tooLong(input.name) }
      try add(document: file.text)
    } else {
      while case let piece = try await file.next(on: loop), !piece.isEmpty { try add(lines: piece) }
    }
    try add(lines: [0x0a])
    try finish()
    try await preflight.checkCoordinator()
    tasks.marksSharedNames = try await preflight.check(tasks.downloadNames, hasEarlierRows: job.sendsOnlyNew)
    if let files = submit.request.files { try await digestUploads(in: files, on: loop) }
  }

  private func order(of file: SubmissionFile, _ job: JobDescription, on loop: EventLoop) async throws(Failure)
    -> TaskMaker.Order
  {
    var order = submit.source.order
    order.digestsRows = job.stateDirectory != nil
    // `--resume` implies `--only-new`, so a changed flag would otherwise make each task a new row, and send it again.
    order.treatsTasksAsRows = job.emitsResults
    guard let column = job.idColumn else { return order }
    try await file.read(on: loop) { $0.count >= Submission.headBytes || Submission.isDecided(by: $0) }
    var plain = TaskMaker.Order()
    (plain.format, plain.template) = (order.format, order.template)
    guard plain.passesThrough(file.text[...]) else {
      order.overrides = (order.overrides ?? .null).setting("id", to: .string("{{\(column)|trim}}"))
      return order
    }
    guard column == "id" else {
      throw Failure("\(input.name) has tasks, not columns; use --id-column id", status: .usage)
    }
    return order
  }

  private mutating func finish() throws(Failure) {
    guard tasks.count > 0 else { throw Failure("\(input.name) contains no tasks") }
    if tasks.hasOnlyFlows, let conflict = submit.request.flowConflict { throw Failure(conflict, status: .usage) }
    if tasks.duplicates > 0 { Terminal.say(Submit.note(duplicates: tasks.duplicates)) }
    if tasks.count > 1, let name = submit.request.save?.singleName {
      throw Failure("--save names one file for \(tasks.count) tasks; for a directory, write \(name)/", status: .usage)
    }
    guard faults.count == 0 else {
      let list = faults.first.joined(separator: "\n  ")
      throw Failure("\(input.name) has \(Quantity.counted(faults.count, "invalid row")):\n  \(list)")
    }
    do { try tasks.finish() } catch { throw failure(error) }
  }

  private mutating func digestUploads(in files: ReadableFiles, on loop: EventLoop) async throws(Failure) {
    var versions = FileVersions(files.stores, on: loop)
    do { try await tasks.digestUploads { try await versions.version(of: $0) } } catch let error as JobError {
      throw failure(error)
    } catch { throw Failure("interrupted; nothing was sent", status: .interrupted) }
  }

  /// - Parameter maker: has a digest for each line that it made of a row. Such a line needs no validation.
  private mutating func add(lines: [UInt8], madeBy maker: MadeTasks? = nil) throws(Failure) {
    if Task.isCancelled { throw Failure("interrupted; nothing was sent", status: .interrupted) }
    var (splitter, contents) = (exchange(&splitter, with: AnswerLines()), (maker?.rowDigests ?? []).makeIterator())
    var normalized = (maker?.normalizedRows ?? []).makeIterator()
    defer { self.splitter = splitter }
    try splitter.feed(lines) { line throws(Failure) in
      lineNumber += 1
      if let content = contents.next() {
        return try add(JSONValue(trusted: line), content: content.hash, normalized.next())
      }
      let text = line.dropFirst(lineNumber == 1 && line.starts(with: ResultRows.byteOrderMark) ? 3 : 0)
      guard text.contains(where: { $0 > 0x20 }) else { return }
      guard let task = try? JSONValue.parse(text), task.kind == .object else {
        throw Failure("\(input.name), line \(lineNumber): is not a JSON object; --skip-invalid runs the other lines")
      }
      try add(task)
    }
  }

  private mutating func add(document: [UInt8]) throws(Failure) {
    let body = JSONValue(trusted: try Submission.body(of: input.name, document: document, name: nil)[...])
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

  private mutating func add(_ task: JSONValue, content: UInt64? = nil, _ normalized: NormalizedRow? = nil)
    throws(Failure)
  {
    if Secrets.areUsed(in: task.bytes), let args = task["args"] {
      usedSecrets.formUnion(try SecretFlag.check(args.bytes, against: submit.secrets))
    }
    let before = tasks.count
    do { try tasks.add(task, content: content, normalized: normalized) } catch { throw failure(error) }
    if tasks.hasWrites || tasks.hasPages, tasks.count > before { try preflight.check(task.bytes) }
    guard submit.source.isDryRun else { return }
    try submit.request.checkFiles(ofTask: task)
    guard let fault = TaskCheck.fault(of: task.bytes) else { return }
    faults.count += 1
    if faults.count <= Self.reportedFaults { faults.first.append("row \(tasks.count): \(fault)") }
  }

  private func failure(_ error: JobError) -> Failure {
    Failure("\(input.name): \(error)", status: Failure(error).status)
  }
}
