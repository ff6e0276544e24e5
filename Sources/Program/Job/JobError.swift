import Clockwork
import Loop
import Tables

/// Why a job cannot go on, with the fix.
package struct JobError: Error, Equatable, CustomStringConvertible {
  package enum Kind: Sendable {
    case failure
    /// The command conflicts with its input or with the job's state, and has sent nothing.
    case refusal
    case interruption
  }

  static let interrupted = JobError("interrupted", kind: .interruption)

  package let description: String
  package let kind: Kind

  init(_ description: String, kind: Kind = .failure) {
    self.description = description
    self.kind = kind
  }

  /// Names the file, then all of its invalid lines and any other error that ended the reading.
  init(_ error: TableError, in name: String, advice: String = "") {
    let text =
      switch (error.code, error.invalid.count) {
      case (.invalidLines, _): error.invalid.report
      case (_, 0): error.text
      default: "\(error.invalid.report)\nreading stopped: \(error.text)"
      }
    self.init("\(name.printable): \(text)\(advice)", kind: error.code == .usage ? .refusal : .failure)
  }

  init(_ error: FileError) {
    let fix = error.isOutOfSpace ? "; free some disk space, then repeat the command" : ""
    self.init("cannot \(error.operation): \(error.systemMessage)\(fix)")
  }

  static func refusal(_ description: String) -> JobError { JobError(description, kind: .refusal) }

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
