import Glibc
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

  init(_ error: Int32, _ action: String) { self.init("\(action): \(String(cString: strerror(error)))") }

  init(_ error: FileError, _ action: String) { self.init(error.code, action) }

  init(_ error: JobError) { self.init(error.description, status: error.isRefusal ? .usage : .failed) }

  static func wrapping<Value>(_ body: () throws -> Value) throws(Failure) -> Value {
    do { return try body() } catch {
      throw error as? Failure ?? (error as? JobError).map { Failure($0) } ?? Failure("\(error)")
    }
  }

  var description: String { text }
}
