import Glibc

/// A failed system call on a file or a directory.
package struct FileError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The verb and its object: `open /data/lock`.
  package let operation: String
  /// The value of `errno`.
  package let code: Int32

  package init(_ operation: String, code: Int32) {
    self.operation = operation
    self.code = code
  }

  /// Throws `errno` if a system call has returned a negative result.
  @discardableResult
  package static func check<Value: SignedInteger>(_ result: Value, _ operation: @autoclosure () -> String)
    throws(FileError) -> Value
  {
    guard result < 0 else { return result }
    // Building the text may change `errno`.
    let code = errno
    throw FileError(operation(), code: code)
  }

  /// For the middle of a sentence: `permission denied`.
  package var reason: String { LoopError.text(of: code) }
  /// As `strerror` has it: `Permission denied`.
  package var systemMessage: String { String(cString: strerror(code)) }
  /// `open /data/lock: permission denied`
  package var description: String { "\(operation): \(reason)" }
  /// `cannot open /data/lock: permission denied`
  package var text: String { "cannot \(description)" }

  package var isOutOfSpace: Bool { code == ENOSPC || code == EDQUOT }
}
