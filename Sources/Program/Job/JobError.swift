import Clockwork
package import Loop
import Tables

/// An error that stops a job. Its message says how to fix the problem.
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

  /// Creates an error that names the file, then all of its invalid lines and any other error that ended the reading.
  init(_ error: TableError, in name: String, advice: String = "") {
    let text =
      switch (error.code, error.invalidLines.count) {
      case (.invalidLines, _): error.invalidLines.report
      case (_, 0): error.text
      default: "\(error.invalidLines.report)\nreading stopped: \(error.text)"
      }
    self.init("\(name.printable): \(text)\(advice)", kind: error.code == .usage ? .refusal : .failure)
  }

  package init(_ error: FileError) {
    let fix = error.isOutOfSpace ? "; free some disk space, then repeat the command" : ""
    self.init("cannot \(error.operation): \(error.systemMessage)\(fix)")
  }

  static func refusal(_ description: String) -> JobError { JobError(description, kind: .refusal) }

  /// The hint about `--fresh`. Like all advice, it must warn if following it repeats side effects.
  package static let freshAdvice = "--fresh forgets what was sent, and sends every row again"
}

/// Thrown if the coordinator no longer has the job's current batch. The child tasks that results have added, such as a
/// crawl's pages, were stored only in that batch.
struct LostTasks: Error, CustomStringConvertible {
  let batch: String

  var description: String {
    "the batch \(batch), which has this job's tasks, no longer exists. The job continues if the coordinator's data is "
      + "restored; \(JobError.freshAdvice)"
  }
}
