import Clockwork
package import Loop

/// A buffered and locked file for results, or standard output. An existing file keeps its content until `begin`, so a
/// command that fails earlier has changed nothing.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class OutputFile: @unchecked Sendable {
  private static let bufferBytes = 64 << 10

  package let isStandardOutput: Bool
  let file: File
  /// Whether this command created the file and has not begun to write it. Such a file is removed at the end.
  private var isUnused: Bool
  @exclusivity(unchecked) private var pending: [UInt8] = []
  /// The first error, after which nothing more is written. The batch continues regardless.
  package private(set) var failure: JobError?

  /// - Parameters:
  ///   - path: `-` is standard output.
  ///   - input: a file that must not be overwritten.
  package init(path: String, input: InputFile? = nil) throws(JobError) {
    isStandardOutput = path == "-"
    let created = isStandardOutput ? nil : try? File(path, [.writeOnly, .createNew], permissions: 0o644)
    isUnused = created != nil
    if let opened = isStandardOutput ? .standardOutput : created {
      file = opened
    } else {
      do { file = try File(path, [.writeOnly, .create], permissions: 0o644) } catch {
        throw .refusal("'\(path.printable)' cannot be written: \(error.systemMessage)")
      }
    }
    guard input?.isSameFile(as: file) != true else {
      throw .refusal("'\(path.printable)' is the input file and would be overwritten: choose another file")
    }
    // Lock the file, because two writers would interleave their lines. The lock is not flock(2), which a wrapper such
    // as `flock links.csv ignareo submit …` already holds.
    guard (try? file.status().isRegular) != true || file.tryWriteLock() else {
      throw .refusal("another command is writing to '\(path.printable)': wait for it to finish")
    }
  }

  deinit {
    // Another command may have filled it meanwhile.
    if isUnused, (try? FileStatus(at: file.name).size) == 0 { try? Directory.removeFile(file.name) }
  }

  package var byteCount: Int { (try? file.status().size) ?? 0 }

  /// Empties a regular file.
  package func begin() {
    keep()
    guard !isStandardOutput else { return }
    try? file.truncate(to: 0)
    file.rewind()
  }

  /// Keeps the file when the command ends, even if it is empty.
  func keep() { isUnused = false }

  /// Records that a part of the output is lost.
  package func fail(_ cause: JobError) { failure = failure ?? cause }

  /// - Parameter line: without its line break.
  package func add(_ line: ArraySlice<UInt8>) {
    pending += line
    write([UInt8(ascii: "\n")])
  }

  package func write(_ bytes: [UInt8]) {
    pending += bytes
    if pending.count >= Self.bufferBytes { flush() }
  }

  package func flush() {
    defer { pending.removeAll(keepingCapacity: true) }
    guard failure == nil, !pending.isEmpty else { return }
    do { try file.writeForDisplay(pending[...]) } catch { fail(error) }
  }

  /// Makes the output so far durable.
  package func sync() throws(JobError) {
    flush()
    do { if failure == nil { try file.syncIfSupported(.data) } } catch { fail(error) }
    if let failure { throw failure }
  }

  package func fail(_ error: FileError) {
    fail(JobError("cannot write \(isStandardOutput ? "to " : "")\(file.name): \(error.systemMessage)"))
  }
}
