import JSON
import Loop
import Net
import Tables

/// What `--dry-run` does: makes and checks all that would be sent, shows the first of it, and sends nothing.
///
/// Guarded by: the loop's thread, on which the command runs.
final class DryRun: @unchecked Sendable {
  private static let shown = 3

  private let client: ClusterClient
  private let input: InputFile
  private let order: TaskMaker.Order
  private let target: UploadTarget
  private let preflight: Preflight?
  private var count = 0
  private var invalid = InvalidLines()
  /// The first task's.
  private var type: String?

  init(
    _ client: ClusterClient, _ input: InputFile, _ order: TaskMaker.Order, preflight: Preflight? = nil,
    to target: UploadTarget
  ) {
    self.preflight = preflight
    (self.client, self.input, self.order, self.target) = (client, input, order, target)
  }

  func run() async throws(Failure) -> ExitCode {
    let file = SubmissionFile(input)
    var order = order
    order.isOneByOne = true
    let tasks = try await MadeTasks(file, order, named: input.name, preflight, on: client.loop)
    if let note = tasks?.note { Terminal.say("\(Table.printable(input.name)): \(note)") }
    try preflight?.checkBodyFiles(against: tasks)
    let isEmpty = tasks == nil && Submission.isEmpty(file.text)
    if let tasks {
      if !target.takesLinesAlone, let document = try await tasks.document() {
        try take(document: document)
      } else {
        try await take(of: tasks) { () async throws(Failure) in try await tasks.next() }
      }
    } else if !target.takesLinesAlone, !isEmpty || !target.mayBeEmpty,
      try Submission.form(of: file.name, head: file.text) == .document
    {
      try await file.read(on: client.loop) { $0.count > Submission.documentLimit }
      guard file.text.count <= Submission.documentLimit else { throw Submission.tooLong(input.name) }
      try take(document: file.text)
    } else {
      try await take { [client] () async throws(Failure) in
        let piece = try await file.next(on: client.loop)
        return piece.isEmpty ? nil : piece
      }
    }
    guard invalid.count == 0 else { throw Failure("\(input.name)\(invalid.count == 1 ? "," : ":") \(invalid.report)") }
    if let skipped = tasks?.invalidCount, skipped > 0 {
      Terminal.say("\(Quantity.counted(skipped, "invalid line")) would get an error result")
    }
    if count == 0, !target.takesLinesAlone, !target.mayBeEmpty { throw Failure("\(input.name) contains no tasks") }
    let more = count > Self.shown ? ", the first \(Self.shown) of them above" : ""
    let noun = target.takesLinesAlone ? "item" : "task"
    Terminal.say(
      "would send \(Quantity.counted(count, noun))\(more), to \(client.base)\(target.path); nothing was sent")
    // Behind that, for a cluster that does not answer takes its time.
    if let type { await MissingTypes.tell([type], client, hasBatch: false) }
    return .well
  }

  private func take(
    of tasks: MadeTasks? = nil, _ next: () async throws(Failure) -> [UInt8]?
  ) async throws(Failure) {
    var lines = LineSplitter(limit: Submission.headBytes)
    do {
      while let piece = try await next() {
        try await preflight?.check(lines: piece)
        try lines.take(piece) { line, number in take(line, "line \(tasks?.line ?? number)") }
      }
      try lines.take([0x0a]) { line, number in take(line, "line \(number)") }
    } catch let error as LineSplitter.TooLong {
      throw Failure("\(input.name), line \(error.line): exceeds the task size limit of 1 MiB")
    } catch { throw error as? Failure ?? Failure("\(error)") }
  }

  private func take(document: [UInt8]) throws(Failure) {
    let body = try Submission.body(of: input.name, document: document, name: nil)
    try preflight?.check(body[...])
    guard let value = try? JSONValue.parse(body) else { return }
    if value["template"] != nil {
      Terminal.say("its tasks are built from pool items: \(value["take"]?.text ?? "[]")")
      count = 1
      return Terminal.write(value.line)
    }
    var number = 0
    value["tasks"]?.forEachElement { task in
      take(task.bytes, "/tasks/\(number)", isWhole: value["defaults"] == nil)
      number += 1
    }
  }

  /// - Parameter isWhole: nothing is added to the task, so that it can be checked as it stands.
  private func take(_ task: ArraySlice<UInt8>, _ place: String, isWhole: Bool = true) {
    guard task.contains(where: { $0 > 0x20 }) else { return }
    count += 1
    if isWhole, target.takesWholeTasks, let why = TaskCheck.fault(of: task) {
      invalid.record("\(place): \(why)")
    } else if invalid.count == 0, count <= Self.shown {
      if count == 1 {
        if let doubt = TaskCheck.doubt(of: task) { Terminal.say(doubt) }
        if !target.takesLinesAlone { type = JSONValue(trusted: task)["task"]?.string }
      }
      Terminal.write(Array(task) + [0x0a])
    }
  }
}
