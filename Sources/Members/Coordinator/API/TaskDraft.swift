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
  private(set) var faults: [Problem.ErrorDetail] = []
  private(set) var isTooLarge = false
  /// Default values for the fields that a task omits.
  var defaults: TaskFields?
  /// Whether a submission without tasks is valid.
  var mayBeEmpty = false
  private let keep: (TaskSpec) throws(TaskSpecError) -> Void

  /// - Parameter keep: called with each valid task until the first error. It throws to reject the task.
  init(keep: @escaping (TaskSpec) throws(TaskSpecError) -> Void) { self.keep = keep }

  var bytesBesideEach: Int { defaults?.source.bytes.count ?? 0 }

  /// Whether the maximum number of errors has been collected, so reading further is pointless.
  var isHopeless: Bool { faults.count >= CoordinatorLimits.faultsTold }

  var reader: LineReading<TaskSpec>.Reader {
    { [reader = Lock(TaskSpecReader(defaults: defaults))] line in
      reader.withLock { reader in
        do throws(TaskSpecError) { return .success(try reader.read(line)) } catch { return .failure(error) }
      }
    }
  }

  func add(_ task: TaskSpec, line: Int) {
    do throws(TaskSpecError) { try add(task) } catch { add(error, line: line) }
  }

  /// - Parameter place: the task's location in the JSON body.
  func add(_ value: JSONValue, at place: JSONPointer) {
    do throws(TaskSpecError) {
      try add(TaskSpec(value, defaults: defaults))
    } catch {
      add(error.prefixed(place), line: nil)
    }
  }

  func add(_ error: TaskSpecError, line: Int?) {
    if error.code == .tooLarge { isTooLarge = true }
    guard !isHopeless else { return }
    faults.append(Problem.ErrorDetail(line: line, pointer: error.pointer.description, detail: error.detail))
  }

  private func add(_ spec: TaskSpec) throws(TaskSpecError) {
    guard count < TaskTable.maxCount else {
      throw TaskSpecError(at: JSONPointer(), "a batch has at most \(TaskTable.maxCount) tasks")
    }
    // A submission with an error stores nothing.
    guard faults.isEmpty else { return }
    hasIDs = hasIDs || spec.hasEchoedFields
    count += 1
    try keep(spec)
  }

  /// The error response, or nil if the submission is valid.
  var problem: Problem? {
    guard let first = faults.first else {
      guard count == 0, !mayBeEmpty else { return nil }
      return .badRequest("There must be at least one task.", pointer: "/tasks")
    }
    return .faults(faults, first, isTooLarge: isTooLarge, one: "A task")
  }
}

extension Problem {
  /// The response to a body with validation errors.
  ///
  /// - Parameter one: "A task" or "An item", depending on what the body contains.
  static func faults(_ faults: [ErrorDetail], _ first: ErrorDetail, isTooLarge: Bool, one: String) -> Problem {
    let place = first.line.map { "line \($0)" } ?? first.pointer.flatMap { $0.isEmpty ? nil : $0 } ?? "the body"
    let more = faults.count == 1 ? "" : " (and \(faults.count - 1) more, see errors)"
    return Problem(
      status: isTooLarge ? 413 : 400, code: isTooLarge ? "too_large" : one == "A task" ? "bad_tasks" : "bad_items",
      title: isTooLarge ? "\(one) is too large; nothing was stored" : "The submission is invalid; nothing was stored",
      detail: "\(place): \(first.detail)\(more)", errors: faults)
  }
}

extension TaskSpecError {
  static let lineTooLong = TaskSpecError(
    .tooLarge, at: JSONPointer(), "the line exceeds the task size limit of \(TaskLimits.maxBytes) bytes (1 MiB)")
}
