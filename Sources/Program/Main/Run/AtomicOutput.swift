import Glibc
import Job
import Loop
import Messages

/// A job's output file, which is written under another name and then renamed.
///
/// Guarded by: the loop's thread, on which the command runs.
final class AtomicOutput {
  private let choice: OutputChoice
  /// Both files stay open and locked until the command ends.
  private let current: OutputFile
  private var replacement: OutputFile?
  private var staged: AtomicFile?
  private var writer: ResultWriter?
  private var hasKeptPrevious = false
  /// Without symbolic links, which a rename would replace.
  private let directory: Substring
  private let name: Substring

  init(_ choice: OutputChoice, _ current: OutputFile) {
    let path = (try? Directory.resolve(choice.path ?? "")) ?? choice.path ?? ""
    let start = path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex
    (self.choice, self.current, directory, name) = (choice, current, path[..<start], path[start...])
  }

  private var path: String { "\(directory)\(name)" }
  private var temporary: String { "\(directory).\(name).part" }

  var isEmpty: Bool { current.isEmpty }
  var outputWarnings: WarningCounts { writer?.warnings ?? WarningCounts() }
  var written: OutputFile { replacement ?? current }

  func begin() throws {
    staged = nil
    try? Directory.removeFile(temporary)
    let file = try OutputFile(temporary)
    file.copyAccess(of: current)
    file.begin()
    staged = AtomicFile(replacing: path, with: file.file, at: temporary)
    (replacement, writer) = (file, ResultWriter(choice, file))
  }

  func add(_ result: ArraySlice<UInt8>) { writer?.add(result) }

  func keepPrevious() throws {
    guard !current.isEmpty, !exchange(&hasKeptPrevious, with: true) else { return }
    let previous = PreviousOutput(of: name, in: directory)
    try? Directory.removeFile(previous.path)
    if link(path, previous.path) != 0 {
      let copy = try OutputFile(previous.path)
      copy.copyAccess(of: current)
      try Self.copy(path, to: copy)
    }
    previous.mark()
    Terminal.say("this output is incomplete, so the last complete one is kept as \(Table.printable(previous.name))")
  }

  func publish() throws {
    writer?.end()
    try replacement?.sync()
    // Only the writer knows that. A file that is no larger has no rows either.
    if writer?.hasMissedRows == true, current.byteCount > written.byteCount { try keepPrevious() }
    current.keep()
    do { _ = try staged?.publish() } catch {
      // A file that is mounted into a container cannot be replaced.
      guard error.code == EBUSY || error.code == EPERM else { throw Failure(error, "cannot replace \(path)") }
      try Self.copy(temporary, to: current)
    }
  }

  private static func copy(_ path: String, to file: OutputFile) throws {
    let reader = LineFile.Reader(try LineFile(path: path))
    file.begin()
    while let piece = try reader.nextPiece() { file.write(piece) }
    try file.sync()
  }
}
