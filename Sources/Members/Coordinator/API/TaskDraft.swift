import Batch
import JSON
import Loop
import Messages
import Net

/// Tasks that are being submitted: each goes on as it is read, until there is a fault; the faults are gathered.
///
/// Guarded by: the loop's thread.
final class TaskDraft: LineDraft {
  /// Including duplicates.
  private(set) var count = 0
  private(set) var hasIDs = false
  private(set) var faults: [Problem.ErrorDetail] = []
  private(set) var isTooLarge = false
  /// What counts where a task says nothing.
  var defaults: TaskFields?
  /// Whether none is enough.
  var mayBeEmpty = false
  private let keep: (TaskSpec) throws(TaskSpecError) -> Void

  /// - Parameter keep: takes or refuses each task while there is no fault.
  init(keep: @escaping (TaskSpec) throws(TaskSpecError) -> Void) { self.keep = keep }

  var bytesBesideEach: Int { defaults?.source.bytes.count ?? 0 }

  /// Whether no further fault would be told.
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

  /// - Parameter place: where it stands in the document.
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
    guard count < TaskTable.countLimit else {
      throw TaskSpecError(at: JSONPointer(), "a batch has at most \(TaskTable.countLimit) tasks")
    }
    // A submission with a fault keeps nothing.
    guard faults.isEmpty else { return }
    hasIDs = hasIDs || spec.hasEcho
    count += 1
    try keep(spec)
  }

  /// Nil for a submission without a fault.
  var problem: Problem? {
    guard let first = faults.first else {
      guard count == 0, !mayBeEmpty else { return nil }
      return .badRequest("There must be at least one task.", pointer: "/tasks")
    }
    return .faults(faults, first, isTooLarge: isTooLarge, one: "A task")
  }
}

extension Problem {
  /// What of a body is wrong.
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
