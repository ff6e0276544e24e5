import Coordinator
import JSON
import Job
import Net
import Tables

/// Implements `--dry-run`: builds and validates all tasks, prints the first few, and sends nothing. It also handles
/// items for a pool (a named collection of values from which batches build tasks).
///
/// Guarded by: the loop's thread, on which the command runs.
final class DryRun: @unchecked Sendable {
  private static let maxShownTasks = 3

  private let client: ClusterClient
  private let submission: Submission
  private var count = 0
  private var invalid = InvalidLines()
  private var firstType: String?

  init(_ client: ClusterClient, _ submission: Submission) {
    self.client = client
    self.submission = submission
  }

  private var target: UploadTarget { submission.target }

  func run(_ input: InputFile) async throws(Failure) {
    var submission = submission
    submission.conversionOptions.returnsTasksSingly = true
    let source = try await submission.open(input, on: client.loop)
    do {
      if let body = try await source.document()?.body {
        try check(document: body)
      } else {
        try await checkLines(source)
      }
    } catch let error as LineSplitter.TooLong {
      throw Failure("\(input.name), line \(error.line): exceeds the task size limit of 1 MiB")
    } catch { throw Failure(wrapping: error) }
    guard invalid.count == 0 else { throw Failure("\(input.name)\(invalid.count == 1 ? "," : ":") \(invalid.report)") }
    if source.invalidCount > 0 {
      Terminal.say("\(Quantity.counted(source.invalidCount, "invalid line")) would get an error result")
    }
    if count == 0, !submission.conversionOptions.makesItems, !submission.options.isOpen {
      throw Failure("\(input.name) contains no tasks")
    }
    let amount = Quantity.counted(count, submission.conversionOptions.makesItems ? "item" : "task")
    let more = count > Self.maxShownTasks ? ", the first \(Self.maxShownTasks) of them above" : ""
    Terminal.say("would send \(amount)\(more), to \(client.base)\(target.path); nothing was sent")
    // Check for missing task types last, because an unreachable cluster delays this check.
    if let firstType { await MissingTypes.report([firstType], client, hasBatch: false) }
  }

  private func checkLines(_ source: TaskSource) async throws {
    var lines = LineSplitter(limit: InputForm.headBytes)
    // A real upload does not inspect a compressed file, so the dry run skips this check too.
    var checksFlags = !source.isCompressed
    while let piece = try await source.nextLines() {
      try submission.preflight?.check(lines: piece)
      if exchange(&checksFlags, with: false), let task = submission.firstTask(in: piece),
        TaskCheck.validationError(of: task.bytes) == nil
      {
        try submission.checkFlags(against: task)
      }
      try lines.feed(piece) { line, number in check(line, at: "line \(source.lineNumber ?? number)") }
    }
    // A newline flushes the last line if it is unterminated.
    try lines.feed([0x0a]) { line, number in check(line, at: "line \(number)") }
  }

  private func check(document body: [UInt8]) throws(Failure) {
    try submission.preflight?.check(body[...])
    guard let value = try? JSONValue.parse(body) else { return }
    // A document with a template has no task list. The coordinator builds the tasks from the pools listed in `take`.
    if value["template"] != nil {
      Terminal.say("its tasks are built from pool items: \(value["take"]?.text ?? "[]")")
      count = 1
      return Terminal.write(value.line)
    }
    var index = 0
    value["tasks"]?.forEachElement { task in
      check(task.bytes, at: "/tasks/\(index)", isComplete: value["defaults"] == nil)
      index += 1
    }
  }

  /// - Parameter isComplete: true if no defaults will be added to the task, so that it can be validated on its own.
  private func check(_ task: ArraySlice<UInt8>, at location: String, isComplete: Bool = true) {
    guard task.contains(where: { $0 > 0x20 }) else { return }
    count += 1
    if isComplete, target.takesCompleteTasks, let reason = TaskCheck.validationError(of: target.sample(of: task)) {
      invalid.record("\(location): \(reason)")
    } else if invalid.count == 0, count <= Self.maxShownTasks {
      if count == 1 {
        if let warning = TaskCheck.warning(of: task) { Terminal.say(warning) }
        if !submission.conversionOptions.makesItems { firstType = JSONValue(trusted: task)["task"]?.string }
      }
      Terminal.write(Array(target.original(of: task)) + [0x0a])
    }
  }
}
