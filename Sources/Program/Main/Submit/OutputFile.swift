import Flags
import Loop

/// Where `--output` puts the results, a line each. A file that is there keeps what it holds until there is something to
/// take its place: a command that fails before has changed nothing.
///
/// Guarded by: the loop's thread, on which the command runs.
final class OutputFile: @unchecked Sendable {
  let isStandardOutput: Bool
  /// Results that were left out of it, and so count for nothing: see `CrawlSetup`.
  var omittedResults = 0
  private let path: String
  let file: File
  /// Whether the file was made for what has not begun.
  private var isUnused = false
  @exclusivity(unchecked) private var pending: [UInt8] = []
  /// Why the file took no more; the batch goes on all the same.
  private(set) var failure: Failure?

  /// - Parameters:
  ///   - path: `-` is standard output.
  ///   - flag: what named it, for the message of an error.
  ///   - input: what is read meanwhile, and may not be written over.
  init(_ path: String, flag: String = "output", besides input: InputFile? = nil) throws(UsageError) {
    self.path = path
    isStandardOutput = path == "-"
    let new = isStandardOutput ? File.standardOutput : try? File(path, [.writeOnly, .createNew], permissions: 0o644)
    isUnused = new != nil && !isStandardOutput
    do throws(FileError) {
      file = if let new { new } else { try File(path, [.writeOnly, .create], permissions: 0o644) }
    } catch {
      let why = "'\(Table.printable(path))' cannot be written: \(error.systemMessage)"
      throw UsageError(origin: "flag --\(flag)", why: why)
    }
    if let input, input.isSameFile(as: file) {
      throw UsageError(
        origin: "flag --\(flag)",
        why: "'\(Table.printable(path))' is the input file and would be overwritten: choose another file")
    }
    // Not flock(2), which `flock links.csv ignareo submit …` holds for this very command.
    guard status?.isRegular != true || file.tryWriteLock() else {
      throw UsageError(
        origin: "flag --\(flag)",
        why: "another command is writing to '\(Table.printable(path))': wait for it to finish")
    }
  }

  deinit {
    // Another command may have filled it meanwhile.
    if isUnused, (try? FileStatus(at: path).size) == 0 { try? Directory.removeFile(path) }
  }

  /// The file is written anew from here on; pipes and devices take no notice.
  func begin() {
    isUnused = false
    guard !isStandardOutput else { return }
    try? file.truncate(to: 0)
    file.rewind()
  }

  /// Whether it is a file on a disk, which can be written again.
  var isRegular: Bool { !isStandardOutput && status?.isRegular == true }
  var byteCount: Int { status?.size ?? 0 }
  var isEmpty: Bool { byteCount == 0 }

  private var status: FileStatus? { try? file.status() }

  /// Gives this file the permissions of another.
  func copyAccess(of other: OutputFile) { other.status.map(file.copyAccess) }

  /// An empty result is a result too, and stays when the command ends.
  func keep() { isUnused = false }

  /// Makes what was written durable.
  func sync() throws(Failure) {
    flush()
    if let failure { throw failure }
    do { try file.syncIfSupported(.data) } catch { throw Failure(error, "cannot write \(path)") }
  }

  /// Records that what was to be written is lost.
  func fail(_ cause: Failure) { failure = failure ?? cause }

  func add(_ line: ArraySlice<UInt8>) {
    pending += line
    write([UInt8(ascii: "\n")])
  }

  func write(_ bytes: [UInt8]) {
    pending += bytes
    if pending.count >= 64 << 10 { flush() }
  }

  func flush() {
    defer { pending.removeAll(keepingCapacity: true) }
    guard failure == nil, !pending.isEmpty else { return }
    do { try Terminal.write(pending[...], to: file) } catch {
      failure = Failure(error, "cannot write \(isStandardOutput ? "to standard output" : path)")
    }
  }
}
