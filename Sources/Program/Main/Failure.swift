import Job
import Loop

/// An error that ends a command, with a message for the user and the process's exit code.
struct Failure: Error, Equatable, CustomStringConvertible {
  let status: ExitCode
  /// The message, which gives the cause and the fix. It is one line, unless it includes a list.
  let text: String
  /// A machine-readable error code, if any. It usually comes from the coordinator's error response.
  let code: String?

  init(_ text: String, status: ExitCode = .failed, code: String? = nil) {
    self.text = text
    self.status = status
    self.code = code
  }

  init(_ error: FileError, _ action: String) { self.init("\(action): \(error.systemMessage)") }

  /// Converts the error of a job (`ignareo run` or `crawl`). A `.refusal` means that the command conflicts with its
  /// input or with the job's saved state, so it counts as a usage error.
  init(_ error: JobError) {
    self.init(
      error.description, status: error.kind == .failure ? .failed : error.kind == .refusal ? .usage : .interrupted)
  }

  init(wrapping error: any Error) {
    self = error as? Failure ?? (error as? JobError).map(Self.init) ?? Self("\(error)")
  }

  static func wrapping<Value>(_ body: () throws -> Value) throws(Failure) -> Value {
    do { return try body() } catch { throw Failure(wrapping: error) }
  }

  var description: String { text }
}
