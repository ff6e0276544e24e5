import Batch
import JSON
import Loop
import Messages
import Net

/// Validates the tasks of a submission as they are read, and passes each one to a callback. After the first invalid
/// task, it only collects validation errors.
///
/// Guarded by: the loop's thread.
final class TaskDraft: LineDraft {
  /// The number of tasks passed on, including any that are later dropped as duplicates.
  private(set) var count = 0
  /// Whether any task has an `id` or `meta` field, which its result must repeat.
  private(set) var hasIDs = false
  private(set) var errors: [Problem.ErrorDetail] = []
  private(set) var isTooLarge = false
  /// The defaults that were merged into tasks only to find more errors. They make a small body slow to refuse.
  private var wastedBytes = 0
  /// Default values for the fields that a task omits.
  var defaults: TaskFields?
  /// Whether a submission without tasks is valid.
  var mayBeEmpty = false
  private let onTask: (TaskSpec) throws(TaskSpecError) -> Void

  /// - Parameter onTask: called with each valid task until the first error. It throws to reject the task.
  init(onTask: @escaping (TaskSpec) throws(TaskSpecError) -> Void) { self.onTask = onTask }

  var sharedBytesPerValue: Int { defaults?.source.bytes.count ?? 0 }

  var shouldStop: Bool { hasFinalErrors || wastedBytes > CoordinatorLimits.maxJSONBodyBytes }
  private var hasFinalErrors: Bool { isTooLarge || errors.count >= CoordinatorLimits.maxReportedErrors }

  /// Returns a new line parser. It has mutable state and may be called on any thread, so it is wrapped in a lock.
  var reader: LineParser<TaskSpec>.Reader {
    { [reader = Lock(TaskSpecReader(defaults: defaults))] line in
      reader.withLock { reader in
        do throws(TaskSpecError) { return .success(try reader.read(line)) } catch { return .failure(error) }
      }
    }
  }

  func add(_ task: TaskSpec, line: Int) {
    do throws(TaskSpecError) { try add(task) } catch { add(error, line: line) }
  }

  /// - Parameter pointer: the task's location in the JSON body.
  func add(_ value: JSONValue, at pointer: JSONPointer) {
    do throws(TaskSpecError) {
      try add(TaskSpec(value, defaults: defaults))
    } catch {
      add(error.prefixed(pointer), line: nil)
    }
  }

  func add(_ error: TaskSpecError, line: Int?) {
    guard !hasFinalErrors else { return }
    isTooLarge = error.code == .tooLarge
    errors.append(Problem.ErrorDetail(line: line, pointer: error.pointer.description, detail: error.detail))
  }

  private func add(_ spec: TaskSpec) throws(TaskSpecError) {
    guard count < TaskTable.maxCount else {
      throw TaskSpecError(at: JSONPointer(), "a batch has at most \(TaskTable.maxCount) tasks")
    }
    // A submission with an error stores nothing.
    guard errors.isEmpty else { return wastedBytes += sharedBytesPerValue }
    hasIDs = hasIDs || spec.hasEchoedFields
    count += 1
    try onTask(spec)
  }

  /// The error response, or nil if the submission is valid.
  var problem: Problem? {
    guard let first = errors.first else {
      guard count == 0, !mayBeEmpty else { return nil }
      return .badRequest("There must be at least one task.", pointer: "/tasks")
    }
    return .invalidBody(errors, first, isTooLarge: isTooLarge, subject: "A task")
  }
}

extension Problem {
  /// The response to a body with validation errors.
  ///
  /// - Parameter subject: "A task" or "An item", depending on what the body contains.
  static func invalidBody(_ validationErrors: [ErrorDetail], _ first: ErrorDetail, isTooLarge: Bool, subject: String)
    -> Problem
  {
    let location = first.line.map { "line \($0)" } ?? first.pointer.flatMap { $0.isEmpty ? nil : $0 } ?? "the body"
    let more = validationErrors.count == 1 ? "" : " (and \(validationErrors.count - 1) more, see errors)"
    return Problem(
      status: isTooLarge ? 413 : 400, code: isTooLarge ? "too_large" : subject == "A task" ? "bad_tasks" : "bad_items",
      title: isTooLarge
        ? "\(subject) is too large; nothing was stored" : "The submission is invalid; nothing was stored",
      detail: "\(location): \(first.detail)\(more)", errors: validationErrors)
  }
}

extension TaskSpecError {
  static let lineTooLong = TaskSpecError(
    .tooLarge, at: JSONPointer(), "the line exceeds the task size limit of \(TaskLimits.maxBytes) bytes (1 MiB)")
}
