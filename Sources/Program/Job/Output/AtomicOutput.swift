import Glibc
import Loop

/// A job's output file, which is written under a temporary name and then renamed. The previous output can be kept as a
/// backup.
///
/// Guarded by: the loop's thread, on which the command runs.
final class AtomicOutput {
  private let choice: OutputChoice
  private let emit: (OutputEvent) -> Void
  /// The existing output. It and the writer's file stay open and locked until the command ends.
  private let current: OutputFile
  private(set) var writer: ResultWriter?
  private var replacement: AtomicFile?
  private var hasKeptPrevious = false
  /// The output's directory, with symbolic links resolved, because a rename would replace a link.
  private let directory: Substring
  private let name: Substring

  init(_ choice: OutputChoice, _ current: OutputFile, emit: @escaping (OutputEvent) -> Void) {
    let path = (try? Directory.resolve(current.file.name)) ?? current.file.name
    let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
    directory = path[..<start]
    name = path[start...]
    self.choice = choice
    self.current = current
    self.emit = emit
  }

  private var path: String { "\(directory)\(name)" }
  private var temporaryPath: String { "\(directory).\(name).part" }

  var isEmpty: Bool { current.byteCount == 0 }

  func begin() throws(JobError) {
    replacement = nil
    let output = try createSibling(at: temporaryPath)
    output.begin()
    replacement = AtomicFile(replacing: path, with: output.file, at: temporaryPath)
    writer = ResultWriter(choice, output, emit: emit)
  }

  /// Keeps the existing output as a backup, at most once. Uses a hard link, or a copy if that fails.
  func keepPrevious() throws(JobError) {
    guard !isEmpty, !exchange(&hasKeptPrevious, with: true) else { return }
    let previous = PreviousOutput(of: name, in: directory)
    try? Directory.removeFile(previous.path)
    if link(path, previous.path) != 0 { try Self.copy(path, to: createSibling(at: previous.path)) }
    previous.mark()
    emit(.keptPrevious(name: previous.name))
  }

  /// Replaces the output with the new file.
  func publish() throws(JobError) {
    guard let writer, let replacement else { preconditionFailure("an output is published before it has begun") }
    writer.end()
    try writer.output.sync()
    // Keep a backup if the writer found no rows where it expected some. An old file that is no larger has no rows
    // either, so it needs no backup.
    if writer.hasMissedRows, current.byteCount > writer.output.byteCount { try keepPrevious() }
    current.keep()
    do { _ = try replacement.publish() } catch {
      // A file that is mounted into a container cannot be replaced.
      guard [EBUSY, EPERM].contains(error.code) else {
        throw JobError("cannot replace \(path): \(error.systemMessage)")
      }
      try Self.copy(temporaryPath, to: current)
    }
  }

  /// A new file with the output's owner and permissions.
  private func createSibling(at path: String) throws(JobError) -> OutputFile {
    try? Directory.removeFile(path)
    let sibling: OutputFile
    do { sibling = try OutputFile(path: path) } catch { throw .refusal("flag --output: \(error)") }
    try? sibling.file.copyOwnerAndPermissions(from: current.file.status())
    return sibling
  }

  private static func copy(_ path: String, to file: OutputFile) throws(JobError) {
    let reader = LineFile.Reader(try LineFile(path: path))
    file.begin()
    while let piece = try reader.nextPiece() { file.write(piece) }
    try file.sync()
  }
}
