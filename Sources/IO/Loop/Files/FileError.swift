import Glibc

/// A failed system call on a file or a directory.
package struct FileError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The operation that failed and its target, such as `open /data/lock`.
  package let operation: String
  /// The value of `errno`.
  package let code: Int32

  package init(_ operation: String, code: Int32) {
    self.operation = operation
    self.code = code
  }

  /// Returns `result`, the return value of a system call. If it is negative, throws a `FileError` with the current
  /// `errno` instead.
  @discardableResult
  package static func check<Value: SignedInteger>(_ result: Value, _ operation: @autoclosure () -> String)
    throws(FileError) -> Value
  {
    guard result < 0 else { return result }
    // Save `errno` first, because evaluating `operation` may overwrite it.
    let code = errno
    throw FileError(operation(), code: code)
  }

  /// The description of `code` in lowercase, for use inside a sentence: `permission denied`.
  package var reason: String { LoopError.text(of: code) }
  /// The description of `code` exactly as strerror(3) returns it: `Permission denied`.
  package var systemMessage: String { String(cString: strerror(code)) }
  /// The operation and the reason: `open /data/lock: permission denied`.
  package var description: String { "\(operation): \(reason)" }
  /// A complete error message: `cannot open /data/lock: permission denied`.
  package var text: String { "cannot \(description)" }

  package var isOutOfSpace: Bool { code == ENOSPC || code == EDQUOT }
}
