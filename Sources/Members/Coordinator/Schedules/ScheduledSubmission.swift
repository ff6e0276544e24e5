import Batch
import Cron
import JSON
import Loop
import Messages
import Net

/// The body of `POST /batches` that a schedule submits at each tick, without its secrets.
struct ScheduledSubmission: Sendable {
  /// The body as a JSON string. As an object, it would be nested more deeply in the journal than in the request, and
  /// could exceed the parser's limit there.
  let encoded: JSONValue

  init(_ body: JSONValue) { encoded = .string(body.setting("secrets", to: nil).text) }

  init?(encoded: JSONValue) {
    guard encoded.kind == .string else { return nil }
    self.encoded = encoded
  }

  /// Checks that a run could start at this tick.
  func validate(at tick: Tick, on loop: EventLoop, _ completion: @escaping (Problem?) -> Void) {
    var bytes = 0
    let tasks = TaskDraft { task throws(TaskSpecError) in
      // The defaults are written with every task, so a small submission could otherwise become a huge run.
      bytes += task.bytes.count
      guard bytes <= CoordinatorLimits.maxJSONBodyBytes else {
        throw TaskSpecError(.tooLarge, at: JSONPointer(), "with their defaults, the tasks of a run exceed 64 MiB")
      }
      guard task.type == ShippedCode.taskType else { return }
      throw TaskSpecError(
        at: JSONPointer(tokens: ["task"]), "a schedule does not store shipped code; install the worker on the nodes")
    }
    read(at: tick, into: tasks, on: loop, applying: { tasks.defaults = $0.defaults }, rejection: { nil }, completion)
  }

  /// Adds the tasks of the tick's run to `tasks`, over several turns of the loop.
  ///
  /// - Parameters:
  ///   - apply: receives the options before the first task is added.
  ///   - rejection: returns a reason to give up, such as a full journal. It is called after each turn.
  func read(
    at tick: Tick, into tasks: TaskDraft, on loop: EventLoop, applying apply: @escaping (BatchOptions) -> Void,
    rejection: @escaping () -> Problem?, _ completion: @escaping (Problem?) -> Void
  ) {
    func add(_ values: [JSONValue], from start: Int) {
      let end = tasks.addSlice(of: values, from: start, at: ["tasks"])
      if let problem = rejection() { return completion(problem) }
      guard end < values.count, !tasks.shouldStop else {
        return completion(tasks.problem.map(ScheduleProblem.inBatch))
      }
      loop.schedule(after: .zero) { add(values, from: end) }
    }
    let parse: @Sendable () -> Result<SubmissionDocument, Problem> = {
      Result { () throws(Problem) in try document(at: tick) }
    }
    BackgroundThread.offloadIfLarge(encoded.bytes.count, on: loop, parse) { parsed in
      switch parsed {
      case .failure(let problem): completion(ScheduleProblem.inBatch(problem))
      case .success(let document):
        apply(document.options)
        add(document.tasks, from: 0)
      }
    }
  }

  private func document(at tick: Tick) throws(Problem) -> SubmissionDocument {
    let body = tick.filling(Array((encoded.string ?? "").utf8))
    let document = try SubmissionDocument(body, of: .batch, over: BatchOptions())
    guard !document.options.isOpen else {
      throw .badRequest("A run must end by itself, so it cannot be open; use a queue instead.", pointer: "/open")
    }
    guard document.take == nil, document.options.resultsTo == nil else {
      throw .badRequest(
        "A schedule cannot use pools; list its tasks, and read the results from its runs.",
        pointer: document.take == nil ? "/results_to" : "/take")
    }
    return document
  }
}
