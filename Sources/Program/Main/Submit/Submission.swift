import Coordinator
import Fetch
import JSON
import Job
import Loop
import Messages
import Tables

/// The settings with which a command reads and submits its input. `Upload`, `DryRun` and `JobReader` all open their
/// input through this type, and the first two also use its check of the first task.
struct Submission: Sendable {
  /// The options for converting input rows into tasks.
  var conversionOptions = TaskMaker.Options()
  var target = UploadTarget.batches
  var options = BatchOptions()
  /// The key from `--idempotency-key`. If nil, the upload generates a key, so that it can be resent safely.
  var idempotencyKey: String?
  /// The field by which the summary counts results (`--summary-by`).
  var summaryField: String?
  /// The checks that can refuse the input before it is sent.
  var preflight: Preflight?

  /// - Parameter showsFormat: whether to print the detected input format.
  func open(_ input: InputFile, idColumn: String? = nil, showsFormat: Bool = true, on loop: EventLoop)
    async throws(Failure) -> TaskSource
  {
    var options = TaskSource.Options()
    options.makerOptions = conversionOptions
    options.allowsEmpty = self.options.isOpen
    options.idColumn = idColumn
    options.canUpload = preflight?.files?.canRead
    let source: TaskSource
    do { source = try await TaskSource(input, options, on: loop, onEnd: show) } catch { throw Failure(error) }
    try preflight?.checkBodyFiles(against: source)
    if showsFormat, let note = source.note { Terminal.say("\(Table.printable(input.name)): \(note)") }
    for (code, text) in source.warnings { warn(code, text) }
    return source
  }

  /// The first task in the first chunk of NDJSON. Nil if the task is incomplete, or cannot be validated on its own.
  func firstTask(in piece: [UInt8]) -> JSONValue? {
    guard target.takesCompleteTasks, let start = piece.firstIndex(where: { $0 > 0x20 }),
      let end = piece[start...].firstIndex(of: 0x0a)
    else { return nil }
    return try? JSONValue.parse(piece[start..<end])
  }

  /// Rejects flags that do not apply to the first task, because they most likely apply to no other task either.
  func checkFlags(against task: JSONValue) throws(Failure) {
    if let summaryField, FetchKind(task: task) == .http, let reason = ResultField.problem(ofPage: summaryField) {
      throw Failure("--summary-by: \(reason)", status: .usage)
    }
    if let args = task["args"] { try options.secrets.check(usedIn: args.bytes) }
  }

  private func show(_ remarks: RowWarnings) {
    if case let lines = remarks.addedSchemes, lines.count > 0 {
      let count = Quantity.counted(lines.count, "line")
      Terminal.say("added http:// to \(count), such as \(Table.printable(lines.firstExample))")
    }
    if case let rows = remarks.totals, rows.count > 0 {
      let others = rows.count > 1 ? ", and \(Quantity.counted(rows.count - 1, "more such row"))" : ""
      Terminal.say("skipped \(rows.firstExample), which has a table's totals\(others)")
    }
    if case let rows = remarks.errorCells, rows.count > 0 {
      let count = Quantity.counted(rows.count, "row")
      warn("error_cell", "a formula's error is sent as text in \(count): \(rows.firstExample); correct the formula")
    }
  }

  private func warn(_ code: String, _ text: String) {
    if let preflight { preflight.warn(code, text) } else { Terminal.say(Table.printable("warning: \(text)")) }
  }
}
