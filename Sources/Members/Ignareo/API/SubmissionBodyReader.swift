internal import JSON
internal import Loop
internal import Net

/// Parses and validates a JSON document that contains one task or an array of tasks.
///
/// The work is done in slices, so that the event loop can serve other requests in between. Capacity for the tasks is
/// reserved in the node's task pool until validation ends, and parsing stops if the pool is full.
///
/// Guarded by: the task pool's event loop.
final class SubmissionBodyReader: @unchecked Sendable {
  private let bytes: [UInt8]
  private let pool: TaskPool
  private let isClientConnected: () -> Bool
  private let completion: (Result<TaskSubmission, Problem>) -> Void
  private let reservation: Reservation

  private var elements: JSONElements
  private var submission: TaskSubmission
  /// The array index of the next task.
  private var nextIndex = 0

  /// - Parameters:
  ///   - isClientConnected: called before each slice; returns whether the client is still connected.
  ///   - completion: receives a submission with either all tasks or the errors of the first invalid tasks. It receives
  ///     a problem if the document is not valid JSON or the pool is full. It is not called after `isClientConnected`
  ///     returns false.
  init(
    _ bytes: [UInt8], _ pool: TaskPool, isClientConnected: @escaping () -> Bool,
    completion: @escaping (Result<TaskSubmission, Problem>) -> Void
  ) {
    self.bytes = bytes
    self.pool = pool
    self.isClientConnected = isClientConnected
    self.completion = completion
    reservation = Reservation(pool)
    elements = JSONElements(bytes)
    submission = TaskSubmission(pool.directTaskRules)
  }

  /// Parses the next slice, off the event loop if the document is large.
  func read() {
    guard isClientConnected() else { return reservation.release() }
    let parse: @Sendable () -> Slice = { [elements, bytes, rules = pool.directTaskRules] in
      elements.isArray ? Slice(elements, of: bytes, rules) : Slice(one: bytes, rules)
    }
    BackgroundThread.offloadIfLarge(bytes.count, on: pool.loop, parse) { [self] in process($0) }
  }

  private func finish(_ result: Result<TaskSubmission, Problem>) {
    reservation.release()
    completion(result)
  }

  /// Adds a parsed slice to the submission, and then finishes or schedules the next slice.
  private func process(_ slice: Slice) {
    if slice.isTooLarge { submission.refuse(line: nil, CheckedTask.tooLarge) }
    for task in slice.tasks {
      submission.add(task, at: slice.elements == nil ? nil : nextIndex)
      if submission.shouldStop { return finish(.success(submission)) }
      nextIndex += 1
    }
    if let syntaxError = slice.syntaxError { return refuse(syntaxError) }
    guard let elements = slice.elements, !slice.isLast else { return finish(.success(submission)) }
    do throws(PoolRefusal) {
      try reservation.grow(tasks: submission.tasks.count, bytes: submission.bytes)
    } catch {
      return finish(.failure(Problem(error)))
    }
    self.elements = elements
    pool.loop.execute { [self] in read() }
  }

  private func refuse(_ syntaxError: Slice.SyntaxError) {
    let detail = "\(syntaxError.error.message), at \(syntaxError.position)"
    let problem = Problem(
      status: 400, code: "invalid_json", title: "The body is not valid JSON", detail: detail,
      errors: [Problem.ErrorDetail(line: syntaxError.position.line, detail: detail)])
    finish(.failure(problem))
  }
}

/// The part of a document that is parsed in one step.
private struct Slice: Sendable {
  struct SyntaxError: Sendable {
    let error: JSONError
    let position: JSONPosition
  }

  var tasks: [Result<CheckedTask, TaskFailure>] = []
  /// The iterator over the remaining array elements, or nil if the document is a single task.
  var elements: JSONElements?
  var isLast = false
  /// Whether the document is a single task above the size limit.
  var isTooLarge = false
  /// The JSON syntax error that follows `tasks`, if any.
  var syntaxError: SyntaxError?

  init(_ elements: JSONElements, of bytes: [UInt8], _ rules: DirectTaskRules) {
    var iterator = elements
    var parsedBytes = 0
    do throws(JSONError) {
      while tasks.count < Limits.tasksPerTurn, parsedBytes < Limits.taskBytesPerTurn {
        guard let task = try iterator.next() else {
          isLast = true
          break
        }
        tasks.append(rules.check(task))
        parsedBytes += task.bytes.count
      }
    } catch {
      syntaxError = SyntaxError(error: error, position: error.position(in: bytes))
    }
    self.elements = iterator
  }

  /// Parses a document that is a single task. A document above the task size limit is rejected without parsing.
  init(one bytes: [UInt8], _ rules: DirectTaskRules) {
    let isSpace = { (byte: UInt8) in [0x20, 0x09, 0x0a, 0x0d].contains(byte) }
    let text = bytes.drop(while: isSpace)
    // Leading and trailing whitespace does not count toward the limit.
    if text.count > Limits.maxTaskBytes, (text.lastIndex { !isSpace($0) } ?? 0) - text.startIndex >= Limits.maxTaskBytes
    {
      isTooLarge = true
      return
    }
    do throws(JSONError) { tasks = [rules.check(try JSONValue.parse(bytes))] } catch {
      syntaxError = SyntaxError(error: error, position: error.position(in: bytes))
    }
  }
}
