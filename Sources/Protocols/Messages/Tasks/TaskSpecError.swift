package import JSON

/// A validation error in a submitted task.
package struct TaskSpecError: Error, Equatable, Sendable {
  package enum Code: Sendable {
    case notJSON, invalid
    /// The task is larger than `TaskLimits.maxBytes`.
    case tooLarge
  }

  package let code: Code
  /// The location of the error. It is relative to the task, or to the enclosing submission after `prefixed` has been
  /// applied.
  package var pointer: JSONPointer
  package let detail: String

  package init(_ code: Code = .invalid, at pointer: JSONPointer, _ detail: String) {
    self.code = code
    self.pointer = pointer
    self.detail = detail
  }

  /// Returns the same error with `outer` prepended to its pointer.
  package func prefixed(_ outer: JSONPointer) -> TaskSpecError {
    TaskSpecError(code, at: JSONPointer(tokens: outer.tokens + pointer.tokens), detail)
  }
}
