internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// Validates and collects the tasks of one request. The outcome is either all tasks, or the errors of the first ten
/// invalid tasks.
struct TaskSubmission {
  private let rules: DirectTaskRules
  private(set) var tasks: [CheckedTask] = []
  private(set) var errors: [Problem.ErrorDetail] = []
  private(set) var bytes = 0
  /// The distinct error codes so far. The response uses a specific code only if all errors share it.
  private var codes: Set<TaskFailure.Code> = []

  init(_ rules: DirectTaskRules) { self.rules = rules }

  /// Whether reading further is pointless, because a task is too large or the list of errors is full.
  var shouldStop: Bool { codes.contains(.tooLarge) || hasReachedErrorLimit }
  private var hasReachedErrorLimit: Bool { errors.count >= Limits.maxListedErrors }

  /// Validates one line of an NDJSON stream, and returns its task without storing it. Records an error and returns nil
  /// if the line is invalid. `line` counts from 1.
  mutating func read(line: Int, _ bytes: ArraySlice<UInt8>) -> CheckedTask? {
    var fields = TaskFields(for: .node)
    let value: JSONValue
    do throws(JSONError) { value = try JSONValue.parse(bytes) { fields.parseMember($0, $1) } } catch {
      errors.append(Problem.ErrorDetail(line: line, pointer: "", detail: "not JSON: \(error)"))
      return nil
    }
    do throws(TaskFailure) { return try rules.check(value, parsedAs: fields) } catch {
      recordError(error, line: line, prefix: "")
      return nil
    }
  }

  /// Validates and adds a task from a JSON document. `index` is the task's array index, or nil if the document is a
  /// single task.
  mutating func add(_ task: JSONValue, at index: Int?) { add(rules.check(task), at: index) }

  mutating func add(_ checked: Result<CheckedTask, TaskFailure>, at index: Int?) {
    let prefix = index.map { "/\($0)" } ?? ""
    do throws(TaskFailure) {
      let task = try checked.get()
      // After the first error, later tasks are validated only to report their errors too.
      guard errors.isEmpty else { return }
      tasks.append(task)
      bytes += task.bytes
    } catch {
      recordError(error, line: nil, prefix: prefix)
    }
  }

  mutating func refuse(line: Int?, _ failure: TaskFailure) {
    recordError(failure, line: line, prefix: "")
  }

  private mutating func recordError(_ failure: TaskFailure, line: Int?, prefix: String) {
    tasks = []
    // Truncates the error, because it may quote up to a megabyte of the client's input.
    let failure = failure.truncated
    codes.insert(failure.code)
    let pointer = prefix + (failure.pointer ?? "")
    errors.append(Problem.ErrorDetail(line: line, pointer: pointer, detail: failure.message))
  }

  /// The error response that rejects the submission, or nil if all tasks are valid.
  var problem: Problem? {
    guard let first = errors.first else { return nil }
    let code = codes.count == 1 ? codes.first?.rawValue : nil
    let moreErrorsSuffix =
      errors.count == 1 ? "" : hasReachedErrorLimit ? " (and at least 9 more)" : " (and \(errors.count - 1) more)"
    let isTooLarge = codes.contains(.tooLarge)
    return Problem(
      status: isTooLarge ? 413 : 400, code: isTooLarge ? TaskFailure.Code.tooLarge.rawValue : code ?? "bad_request",
      title: "Invalid task; nothing was registered",
      detail: first.detail + moreErrorsSuffix, errors: errors)
  }
}
