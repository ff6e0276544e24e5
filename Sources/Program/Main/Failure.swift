import Job
import Loop

/// Why a command could not do its work, in words for the person in front, and how the program ends then.
struct Failure: Error, Equatable, CustomStringConvertible {
  let status: ExitCode
  /// The cause and the way out; a line, or several where there is a list.
  let text: String
  /// The code of the coordinator's problem, where it is one.
  let code: String?

  init(_ text: String, status: ExitCode = .failed, code: String? = nil) {
    (self.text, self.status, self.code) = (text, status, code)
  }

  init(_ error: FileError, _ action: String) { self.init("\(action): \(error.systemMessage)") }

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
