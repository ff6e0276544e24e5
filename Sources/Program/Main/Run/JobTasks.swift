import Batch
import Coordinator
import Fetch
import Flow
import JSON
import Loop
import Messages
import Net

/// All tasks of a job, made and checked before any is sent: what to do depends on whether an earlier run had the same.
struct JobTasks: Sendable {
  private static let previewed = 3

  /// With the defaults of `run`.
  let lines = LineFile()
  let input: InputFile
  private(set) var count = 0
  private(set) var areRepeatable = true
  /// A flow has a `wait_until` step.
  private(set) var hasTimedFlows = false
  /// Results may add tasks, so `count` says nothing about the job's size.
  private(set) var mayGrow = false
  private var onceKeys: Set<OnceKey> = []
  private var hasOnlyFlows = true
  private var duplicates = 0
  private var digest = BodyDigest()
  private let defaults: JobDefaults
  private let secrets: Secrets

  /// The same for the same requests in the same order.
  var identity: String { digest.text }

  init(reading input: InputFile, _ plan: RunPlan, on loop: EventLoop) async throws(Failure) {
    (self.input, defaults, secrets) = (input, JobDefaults(plan), plan.submit.secrets)
    digest.take(slice: Array((plan.submit.request.save?.location ?? "").utf8)[...])
    let file = SubmissionFile(input)
    if let tasks = try await MadeTasks(file, plan.submit.source.order, named: input.name, on: loop) {
      if let note = tasks.note, plan.submit.source.urls.isEmpty {
        Terminal.say("\(Table.printable(input.name)): \(note)")
      }
      if let document = try await tasks.document() {
        try add(document: document)
      } else {
        try await addLines { () async throws(Failure) in try await tasks.next() }
        try tasks.checkCount()
      }
    } else if try Submission.form(of: file.name, head: file.text) == .document {
      try await file.read(on: loop) { $0.count > Submission.documentLimit }
      guard file.text.count <= Submission.documentLimit else { throw Submission.tooLong(input.name) }
      try add(document: file.text)
    } else {
      try await addLines { () async throws(Failure) in
        let piece = try await file.next(on: loop)
        return piece.isEmpty ? nil : piece
      }
    }
    guard count > 0 else { throw Failure("\(input.name) contains no tasks") }
    if hasOnlyFlows, let conflict = plan.submit.request.flowConflict { throw Failure(conflict, status: .usage) }
    if duplicates > 0 { Terminal.say(Submit.note(duplicates: duplicates)) }
    onceKeys = []
    if count > 1, let name = plan.submit.request.save?.singleName {
      throw Failure("--save names one file for \(count) tasks; for a directory, write \(name)/", status: .usage)
    }
  }

  /// `--dry-run`.
  func preview() throws(Failure) -> ExitCode {
    let reader = LineFile.Reader(lines)
    for _ in 0..<Self.previewed {
      guard let line = try reader.nextLine() else { break }
      if let fault = TaskCheck.fault(of: line) { throw Failure("\(input.name): \(fault)") }
      Terminal.write(Array(line) + [0x0a])
    }
    let more = count > Self.previewed ? ", the first \(Self.previewed) of them above" : ""
    Terminal.say("would run \(Quantity.counted(count, "task"))\(more); nothing was sent")
    return .well
  }

  private mutating func addLines(_ next: () async throws(Failure) -> [UInt8]?) async throws(Failure) {
    var (splitter, number) = (AnswerLines(), 0)
    var isLast = false
    while !isLast {
      if Task.isCancelled { throw Failure("interrupted; nothing was sent", status: .interrupted) }
      let piece = try await next()
      isLast = piece == nil
      try splitter.feed(piece ?? [0x0a]) { line throws(Failure) in
        number += 1
        let text = line.dropFirst(number == 1 && line.starts(with: ResultRows.byteOrderMark) ? 3 : 0)
        guard text.contains(where: { $0 > 0x20 }) else { return }
        guard let task = try? JSONValue.parse(text), task.kind == .object else {
          throw Failure("\(input.name), line \(number): is not a JSON object; --skip-invalid runs the other lines")
        }
        try add(task)
      }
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

  private mutating func add(_ task: JSONValue) throws(Failure) {
    // The coordinator would drop it too, and then results would not match the job's tasks by index.
    if let once = task["once"]?.string, !onceKeys.insert(OnceKey(once.utf8)).inserted { return duplicates += 1 }
    let outline = TaskOutline(task, identity: &digest)
    guard !outline.type.isEmpty else {
      throw Failure("\(input.name), task \(count + 1): has no \"task\" type; rows need --template or --format rows")
    }
    if let args = outline.args { try SecretFlag.check(args.bytes, against: secrets) }
    if FetchKind(type: outline.type) == .flow, !hasTimedFlows { hasTimedFlows = FlowOutline(outline.args).hasTimedStep }
    hasOnlyFlows = hasOnlyFlows && FetchKind(type: outline.type) == .flow
    var line: [UInt8] = []
    line.reserveCapacity(outline.bytes.count + 128)
    defaults.apply(to: outline, into: &line)
    try lines.append(line[...])
    (count, mayGrow) = (count + 1, mayGrow || outline.mayAddTasks)
    areRepeatable = areRepeatable && outline.isRepeatable == true && !outline.addsNonRepeatable
  }
}
