import Loop

/// Why a job cannot go on, with the fix.
package struct JobError: Error, Equatable, CustomStringConvertible {
  package let description: String
  /// The command conflicts with its input or with the job's state, and has sent nothing.
  package private(set) var isRefusal = false

  init(_ description: String) { self.description = description }

  init(_ error: FileError, _ action: String) {
    let fix = error.isOutOfSpace ? "; free some disk space, then repeat the command" : ""
    self.init("\(action): \(error.systemMessage)\(fix)")
  }

  static func refusal(_ description: String) -> JobError {
    var error = JobError(description)
    error.isRefusal = true
    return error
  }

  /// Advice must say when it repeats side effects.
  package static let freshAdvice = "--fresh forgets what was sent, and sends every row again"
}

/// The coordinator lacks the open round's batch, which alone has the tasks that results have added.
struct LostTasks: Error, CustomStringConvertible {
  let batch: String

  var description: String {
    "the batch \(batch), which has this job's tasks, no longer exists. The job continues if the coordinator's data is "
      + "restored; \(JobError.freshAdvice)"
  }
}
